import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import { listenAt } from '../../base/listen-at.ts';
import type { Logger } from '../../base/log.ts';
import type { RoleConfig } from '../../roles/config-contract.ts';
import type { MeasureQuery } from '../measure-queries.ts';
import type { SqlEngine } from '../session-contract.ts';
import { authenticate, type FindUser } from './authenticate.ts';
import { Connection } from './connection.ts';
import { Inbox } from './inbox.ts';
import { Outbox } from './outbox.ts';
import { PostgresError } from './postgres-error.ts';
import { writeCancelKey, writeError, writeNegotiation } from './server-messages.ts';
import { readStartMessage, type StartMessage } from './start-messages.ts';

/** As long as Postgres allows. */
const START_BYTES_MAX = 10_000;
const START_MS_MAX = 60_000;
/** How long statements may go on when the server stops. Its process has 10 s for all its roles. */
const STOP_MS_MAX = 8_000;
const KEY_BYTES = 8;

/** Where it listens is in the configuration of the role. */
export interface PostgresServerOptions extends NonNullable<RoleConfig['endpoint']> {
  engine: SqlEngine;
  /** The name of a user is the id of an access key, and the password its secret. */
  findUser: FindUser;
  measure: MeasureQuery;
  log: Logger;
  /** See `RoleConfig`. */
  onPortTaken?: (() => void) | undefined;
  /** @default 200 */
  connectionsMax?: number;
  /** The longest message of a client, such as a query with its parameters. @default 64 MiB */
  messageBytesMax?: number;
}

export interface PostgresServer {
  /** For clients, as `host:port`. */
  readonly address: string;
  /** How many are connected, and how many can be. */
  readonly clients: { readonly connected: number; readonly max: number };
  /** Accepts no more connections, and lets statements finish for some seconds. */
  stop(): Promise<void>;
}

/** Serves the Postgres protocol to clients outside the cluster. Rejects if the port is in use. */
export async function servePostgres(options: PostgresServerOptions): Promise<PostgresServer> {
  const { listen = '127.0.0.1:0', tls, onPortTaken, connectionsMax = 200, log } = options;
  const secure = tls && createSecureContext({ cert: await readFile(tls.certificateFile), key: await readFile(tls.keyFile) });
  const clients = new Set<Client>();
  const byKey = new Map<string, Connection>();
  const server = createServer({ noDelay: true, keepAlive: true }, (socket) => {
    const client = new Client(socket, { ...options, secure, byKey, isFull: clients.size >= connectionsMax });
    clients.add(client);
    client
      .serve()
      .catch((error) => log.warn({ error }, 'postgres.connection-failed'))
      .finally(() => clients.delete(client));
  });
  const address = await listenAt(server, listen, onPortTaken);
  return {
    address,
    get clients() {
      return { connected: clients.size, max: connectionsMax };
    },
    async stop() {
      const closed = new Promise((resolve) => server.close(resolve));
      for (const client of clients) client.stop();
      const late = setTimeout(() => {
        for (const client of clients) client.cut();
      }, STOP_MS_MAX);
      await closed;
      clearTimeout(late);
    },
  };
}

interface ClientOptions extends PostgresServerOptions {
  readonly secure: SecureContext | undefined;
  readonly byKey: Map<string, Connection>;
  /** There are too many connections. */
  readonly isFull: boolean;
}

/** One connection from its first byte to its last. */
class Client {
  #socket: Socket;
  readonly #options: ClientOptions;
  #inbox: Inbox;
  #outbox: Outbox;
  #connection: Connection | undefined;

  constructor(socket: Socket, options: ClientOptions) {
    this.#options = options;
    this.#socket = socket;
    this.#inbox = new Inbox(socket);
    this.#outbox = new Outbox(socket);
    // The error is followed by `close`, which the inbox tells.
    socket.on('error', () => {});
  }

  async serve(): Promise<void> {
    const late = setTimeout(() => this.cut(), START_MS_MAX);
    try {
      const start = await this.#start();
      const connection = start && (await this.#open(start));
      clearTimeout(late);
      await connection?.serve();
    } catch (error) {
      // Others may be about the inside of the cluster, and nobody knows yet who the client is.
      const shown = error instanceof PostgresError ? error : new PostgresError('internalError', 'the server has failed');
      writeError(this.#outbox, shown, 'FATAL');
      await this.#outbox.flush();
      if (!(error instanceof PostgresError)) throw error;
    } finally {
      clearTimeout(late);
      this.#socket.end();
      await this.#connection?.close();
    }
  }

  /** Idle clients are sent away, others when they have their answer. */
  stop(): void {
    if (this.#connection?.stop() ?? true) this.#farewell();
  }

  cut(): void {
    this.#socket.destroy();
  }

  /** Answers requests for encryption, until the client says who it is. Undefined if it wants something else, or has left. */
  async #start(): Promise<Extract<StartMessage, { kind: 'start' }> | undefined> {
    for (;;) {
      const frame = await this.#inbox.next(false, START_BYTES_MAX);
      const message = frame && readStartMessage(frame.body);
      if (message?.kind === 'cancel') this.#options.byKey.get(message.key)?.cancel();
      if (!message || message.kind === 'cancel') return undefined;
      if (message.kind === 'start') return message;
      const secure = message.kind === 'tls' && !(this.#socket instanceof TLSSocket) ? this.#options.secure : undefined;
      this.#socket.write(secure ? 'S' : 'N');
      if (secure) this.#encrypt(secure);
    }
  }

  #encrypt(secureContext: SecureContext): void {
    // Whatever came in clear before could have been put there by somebody else.
    if (!this.#inbox.release()) throw new PostgresError('protocolViolation', 'the client has sent more before encryption began');
    this.#socket = new TLSSocket(this.#socket, { isServer: true, secureContext });
    this.#socket.on('error', () => {});
    this.#inbox = new Inbox(this.#socket);
    this.#outbox = new Outbox(this.#socket);
  }

  async #open({ minor, parameters }: Extract<StartMessage, { kind: 'start' }>): Promise<Connection | undefined> {
    const { engine, findUser, measure, secure, isFull, byKey, messageBytesMax = 64 * 1024 ** 2 } = this.#options;
    if (isFull) throw new PostgresError('tooManyConnections', 'sorry, too many clients already');
    if (secure && !(this.#socket instanceof TLSSocket)) {
      throw new PostgresError('invalidAuthorization', 'the server accepts only encrypted connections', { hint: 'Use sslmode=require.' });
    }
    const unknown = [...parameters.keys()].filter((name) => name.startsWith('_pq_.'));
    if (minor > 0 || unknown.length > 0) writeNegotiation(this.#outbox, unknown);
    const name = parameters.get('user');
    if (!name) throw new PostgresError('invalidAuthorization', 'no PostgreSQL user name specified in startup packet');
    const user = await authenticate(name, findUser, this.#inbox, this.#outbox);
    if (!user) return undefined;

    const connection = await Connection.open(engine, user, parameters, {
      inbox: this.#inbox,
      outbox: this.#outbox,
      measure,
      messageBytesMax,
    });
    this.#connection = connection;
    const key = randomBytes(KEY_BYTES);
    byKey.set(key.toString('hex'), connection);
    this.#socket.once('close', () => {
      byKey.delete(key.toString('hex'));
      connection.cancel();
    });
    writeCancelKey(this.#outbox, key);
    return connection;
  }

  #farewell(): void {
    writeError(this.#outbox, new PostgresError('adminShutdown', 'terminating connection because the server stops'), 'FATAL');
    this.#outbox.flush().finally(() => this.#socket.end());
  }
}
