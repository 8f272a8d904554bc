import { createServer } from 'node:http';
import { Pool } from 'undici';
import { silentLogger } from '../../services/base/log.ts';
import { routeServices } from '../../services/router/server.ts';
import { Registry } from '../services/router/registry.ts';

/** One process of the bench `router`: `instance <port>`, or `router` or `bare` with its port and that of the instance. */
const [part, port, ofInstance] = process.argv.slice(2);
if (part === 'instance') {
  const server = createServer({ keepAliveTimeout: 60_000 }, (_, response) => {
    response.writeHead(200, { 'content-type': 'text/plain', 'content-length': 1_000 });
    response.end('x'.repeat(1_000));
  });
  server.listen(Number(port), '127.0.0.1', () => process.send?.('ready'));
} else if (part === 'bare') {
  // The least that a proxy with the router's HTTP server and client must do.
  const pool = new Pool(`http://127.0.0.1:${ofInstance}`);
  const server = createServer(({ method, url, rawHeaders }, response) =>
    pool.dispatch(
      { method: method!, path: url!, headers: rawHeaders },
      {
        onRequestStart() {},
        onResponseStart: (_, status, headers) => response.writeHead(status, headers),
        onResponseData: (_, chunk) => response.write(chunk),
        onResponseEnd: () => response.end(),
        onResponseError: () => response.destroy(),
      },
    ),
  );
  server.listen(Number(port), '127.0.0.1', () => process.send?.('ready'));
} else {
  const registry = new Registry();
  registry.register('hello', 'web', 'node-1', Number(ofInstance));
  await routeServices(registry, { listen: `127.0.0.1:${port}`, log: silentLogger });
  process.send?.('ready');
}
