import { once } from 'node:events';
import { createServer, request as forward } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { pipeline } from 'node:stream';
import { vi } from 'vitest';

const AUTHORIZATION = `Basic ${btoa('ann:secret')}`;
const TUNNEL_NEEDS_LOGIN = 'HTTP/1.1 407 Login\r\nProxy-Authenticate: Basic\r\nConnection: close\r\n\r\n';

export interface TestProxy {
  /** With the login that the proxy requires. */
  url: string;
  /** Such as `POST http://hooks.test:1234/a` and `CONNECT hooks.test:443`. */
  requests: string[];
  stop(): void;
}

/** A forward proxy for which every name is 127.0.0.1. It refuses all tunnels, unless it `hasTunnels`. */
export async function startHttpProxy({ hasTunnels = false } = {}): Promise<TestProxy> {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    const { method, url, headers } = request;
    if (headers['proxy-authorization'] !== AUTHORIZATION) return void response.writeHead(407, { 'proxy-authenticate': 'Basic' }).end();
    requests.push(`${method} ${url}`);
    const { port, pathname, search } = new URL(url!);
    const onward = forward({ host: '127.0.0.1', port, path: pathname + search, method, headers, agent: false }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode!, reply.headers)),
    );
    request.pipe(onward).on('error', () => response.destroy());
  });
  server.on('connect', ({ url, headers }, socket) => {
    requests.push(`CONNECT ${url}`);
    if (!hasTunnels) return void socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    if (headers['proxy-authorization'] !== AUTHORIZATION) return void socket.end(TUNNEL_NEEDS_LOGIN);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(socket, connect(Number(url!.split(':')[1]), '127.0.0.1'), socket, () => {});
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://ann:secret@127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests,
    stop: () => server.close().closeAllConnections(),
  };
}

/** Runs `use` with a new proxy in the variables of this process. */
export async function withHttpProxy(noProxy: string, use: (proxy: TestProxy) => Promise<void>): Promise<void> {
  const proxy = await startHttpProxy();
  for (const [name, value] of Object.entries({ http_proxy: proxy.url, https_proxy: proxy.url, no_proxy: noProxy }))
    for (const spelling of [name, name.toUpperCase()]) vi.stubEnv(spelling, value);
  try {
    await use(proxy);
  } finally {
    vi.unstubAllEnvs();
    proxy.stop();
  }
}
