import { createServer, type Server } from 'node:http';
import { createSecureServer } from 'node:http2';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Server as TlsServer } from 'node:tls';
import { listenAt } from './listen-at.ts';
import { OpenConnections } from './open-connections.ts';
import { ServerCertificate, type ServerTls } from './server-certificate.ts';

/** Keep-alive timeout. Longer than that of clients and proxies, so that no connection is closed while they send a request. */
const IDLE_MS_MAX = 75_000;
/** Grace period for running requests at shutdown. The process has 10 s to stop all its roles. */
const STOP_MS_MAX = 8_000;

export interface EndpointAddress {
  /** `host:port`; port 0 chooses a free one. @default 127.0.0.1:0 */
  listen?: string;
  /** @default no TLS */
  tls?: ServerTls;
}

export interface EndpointOptions extends EndpointAddress {
  /** With TLS, clients can also use HTTP/2. */
  http2?: boolean;
  /** Size limit for all headers of a request together. @default Node's limit */
  headerBytesMax?: number;
  /** Called once if the port is in use, to make its current owner release it. Listening is then retried for a while. */
  onPortTaken?: (() => void) | undefined;
}

export interface Endpoint {
  /** Address for clients, as `host:port`. */
  readonly address: string;
  /** The address with `http://` or `https://` in front. */
  readonly url: string;
  /** The local IP address that the server is bound to, such as `0.0.0.0`. */
  readonly host: string;
  /** Stops accepting connections, and gives running requests a few seconds to finish. */
  stop(): Promise<void>;
}

/** Serves HTTP to clients outside the cluster. `addListeners` is called before the first connection. Rejects if the port is in use. */
export async function serveEndpoint(options: EndpointOptions, addListeners: (server: Server) => void): Promise<Endpoint> {
  const { listen = '127.0.0.1:0', tls, onPortTaken } = options;
  const certificate = tls && (await ServerCertificate.open(tls));
  const server = createHttpServer(options, certificate);
  if (certificate) certificate.onRenewed = (pair) => (server as unknown as TlsServer).setSecureContext(pair);
  server.once('close', () => certificate?.close());
  server.keepAliveTimeout = IDLE_MS_MAX;
  // A large upload may take hours. Set here, since the constructor option would also disable Node's one-minute headers timeout.
  server.requestTimeout = 0;
  const connections = new OpenConnections(server);
  addListeners(server);
  const address = await listenAt(server, listen, onPortTaken);
  const { address: host } = server.address() as AddressInfo;
  return { address, host, url: `${tls ? 'https' : 'http'}://${address}`, stop: () => connections.close(STOP_MS_MAX) };
}

function createHttpServer({ http2 = false, headerBytesMax }: EndpointOptions, certificate: ServerCertificate | undefined): Server {
  const limits = headerBytesMax === undefined ? {} : { maxHeaderSize: headerBytesMax };
  if (!certificate) return createServer(limits);
  const secure = { ...limits, ...certificate.pair, SNICallback: certificate.SNICallback };
  if (!http2) return createHttpsServer(secure);
  const server = createSecureServer({ ...secure, allowHTTP1: true });
  // `close` is graceful, so requests that are waiting for a slow service still finish.
  server.on('session', (session) => session.setTimeout(IDLE_MS_MAX, () => session.close()));
  // An HTTP/2 server has the same events, and its requests and responses have the same interface.
  return server as unknown as Server;
}
