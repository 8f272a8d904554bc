/** HTTP for servers that a user has named. It follows no redirect, uses no proxy, and limits the size of an answer. */
import { addAbortListener, once } from 'node:events';
import { Agent, type ClientRequestArgs, type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext, rootCertificates, type SecureContext } from 'node:tls';
import type { Dial } from '../../sandbox/contract.ts';

const CONNECT_MS = 5_000;
/** Below the five seconds after which many servers close an idle connection. */
const IDLE_MS = 4_000;
/** A server may take long to join the parts of an upload. */
const SILENCE_MS = { read: 10_000, write: 60_000 };
/** Twice the longest read, and more than a page of the longest keys. */
const BODY_BYTES_MAX = 8 << 20;

export interface HttpRequest {
  method: string;
  /** With the query. It is sent as it is. */
  path: string;
  headers: Record<string, string>;
  body: Buffer | undefined;
  signal: AbortSignal | undefined;
}

export interface HttpResponse {
  status: number;
  headers: IncomingHttpHeaders;
  body: Buffer;
}

export interface HttpOptions {
  /** The authorities to trust besides Node's, in PEM. It is asked for each connection, because they rotate. */
  ca(): string | undefined;
  /** @default this process connects */
  dial?: Dial<Socket> | undefined;
}

export class HttpClient {
  readonly #options: HttpOptions;
  readonly #plain = this.#createAgent((socket) => socket);
  readonly #secure = this.#createAgent((socket, host) => this.#startTls(socket, host));
  #trusted: { ca: string | undefined; context: SecureContext } | undefined;

  constructor(options: HttpOptions) {
    this.#options = options;
  }

  async send(url: URL, request: HttpRequest): Promise<HttpResponse> {
    const response = await this.open(url, request, request.body ? SILENCE_MS.write : SILENCE_MS.read);
    return { status: response.statusCode!, headers: response.headers, body: await readBody(response) };
  }

  /** Resolves when the headers have come. The caller must read or destroy the response. @param timeout the longest silence, in ms */
  open({ protocol, hostname, port }: URL, { body, ...fields }: HttpRequest, timeout: number): Promise<IncomingMessage> {
    const [agent, defaultPort] = protocol === 'https:' ? [this.#secure, 443] : [this.#plain, 80];
    return new Promise((resolve, reject) => {
      const sent = request({ ...fields, agent, host: hostname.replace(/^\[|\]$/g, ''), port: port || defaultPort, timeout });
      let response: IncomingMessage | undefined;
      const fail = (error: Error): void => (response ? void response.destroy(error) : reject(error));
      sent.on('timeout', () => sent.destroy(new Error(`no answer within ${timeout / 1_000} s`)));
      sent.on('response', (answer) => resolve((response = answer)));
      sent.on('upgrade', (_, socket) => {
        socket.destroy();
        reject(new Error('it switches to another protocol'));
      });
      // A request that still waits for its socket reports an abort only afterwards.
      const listening = fields.signal && addAbortListener(fields.signal, () => fail(new Error('no answer in time')));
      sent.on('close', () => listening?.[Symbol.dispose]());
      sent.on('error', fail).end(body);
    });
  }

  [Symbol.dispose](): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }

  #createAgent(wrap: (socket: Socket, host: string) => Socket): Agent {
    const createConnection = ({ host, port }: ClientRequestArgs, done: (error: Error | null, socket?: Socket) => void): void => {
      (this.#options.dial ?? dialDirectly)(host!, Number(port), CONNECT_MS)
        .then((socket) => wrap(socket.setNoDelay(), host!))
        .then((socket) => done(null, socket), done);
    };
    return Object.assign(new Agent({ keepAlive: true, timeout: IDLE_MS }), { createConnection });
  }

  #startTls(socket: Socket, host: string): Socket {
    socket.on('error', () => {}); // the TLS socket reports it
    const ca = this.#options.ca();
    if (!this.#trusted || this.#trusted.ca !== ca)
      this.#trusted = { ca, context: createSecureContext(ca ? { ca: [...rootCertificates, ca] } : {}) };
    return connectTls({
      socket,
      host,
      ...(!isIP(host) && { servername: host }),
      secureContext: this.#trusted.context,
      rejectUnauthorized: true,
    });
  }
}

async function dialDirectly(host: string, port: number, timeoutMs: number): Promise<Socket> {
  const socket = connect({ host, port });
  const timer = setTimeout(() => socket.destroy(new Error('ETIMEDOUT')), timeoutMs);
  await once(socket, 'connect').finally(() => clearTimeout(timer));
  return socket;
}

export async function readBody(response: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > BODY_BYTES_MAX) throw new Error('its answer is too long');
  }
  return Buffer.concat(chunks);
}
