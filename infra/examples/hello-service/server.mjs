/**
 * A small web service for trying out rollouts. GET / returns the version and the node, GET /healthz whether the service is healthy.
 *
 * On SIGTERM it accepts no new connections, answers pending requests on existing ones with `Connection: close`, closes idle connections and exits. So
 * every request gets a reply, even during a shutdown.
 *
 * The variable BEHAVIOUR makes it faulty: `crash` exits at once, `never` is never healthy, `sicken` is healthy only for SICKEN_AFTER_MS (3000).
 * Events go to standard output and, if set, to the file EVENTS_FILE, one JSON object per line: { at, event, node, version, pid }.
 */
import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { Server } from 'node:net';

const { PORT = '8080', FEITIAN_VERSION: version = '', FEITIAN_NODE: node = '', GREETING: greeting = 'hello' } = process.env;
const { BEHAVIOUR: behaviour = '', EVENTS_FILE: eventsFile } = process.env;
const sickenAfterMs = Number(process.env.SICKEN_AFTER_MS ?? 3_000);
/** How long an idle connection stays open for another request, in case its client is just about to send one. */
const LINGER_MS = 500;

function logEvent(event) {
  const line = `${JSON.stringify({ at: Date.now(), event, node, version, pid: process.pid })}\n`;
  process.stdout.write(line);
  if (eventsFile) appendFileSync(eventsFile, line);
}

logEvent('started');
if (behaviour === 'crash') {
  console.error('this version always crashes at its start');
  process.exit(3);
}

const startedAtMs = Date.now();
let stopping = false;

function isHealthy() {
  if (stopping || behaviour === 'never') return false;
  return behaviour !== 'sicken' || Date.now() - startedAtMs < sickenAfterMs;
}

const server = createServer((request, response) => {
  if (stopping) response.setHeader('Connection', 'close');
  const send = (status, body) => {
    response.writeHead(status, { 'Content-Type': 'application/json' });
    response.end(`${JSON.stringify(body)}\n`);
  };
  // Not `new URL`, because a client can send invalid URLs, such as "//".
  const [pathname] = request.url.split('?', 1);
  if (pathname === '/healthz') return isHealthy() ? send(200, { well: true }) : send(503, { well: false });
  if (pathname !== '/') return send(404, { message: 'there is only / and /healthz' });
  send(200, { greeting, version, node, pid: process.pid });
});
server.keepAliveTimeout = 60_000;

server.listen(Number(PORT), () => logEvent('listening'));
server.on('error', (error) => {
  console.error(error.message);
  process.exit(1);
});

process.on('SIGTERM', () => {
  if (stopping) return;
  stopping = true;
  logEvent('stopping');
  // Use `close` of the TCP server: that of the HTTP server would close idle connections at once, while a client may be sending a request.
  Server.prototype.close.call(server, () => {
    logEvent('stopped');
    process.exit(0);
  });
  setTimeout(() => server.closeIdleConnections(), LINGER_MS);
});
