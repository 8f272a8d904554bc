import { randomBytes } from 'node:crypto';
import { createServer, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { accessKeyActor, KeyWatch } from '../../access-keys/client.ts';
import { type AuditLog, LOGIN, type RecordAccess } from '../../audit/contract.ts';
import { isDatabaseUnavailable } from '../../base/database.ts';
import { listenAt } from '../../base/listen-at.ts';
import type { Logger } from '../../base/log.ts';
import { ServerCertificate } from '../../base/server-certificate.ts';
import type { RoleConfig } from '../../roles/config-contract.ts';
import type { MeasureQuery } from '../measure-queries.ts';
import type { SqlEngine, SqlSession } from '../session-contract.ts';
import { authenticate, type FindUser } from './authenticate.ts';
import { Connection } from './connection.ts';
import { Inbox } from './inbox.ts';
import { Outbox } from './outbox.ts';
import { PostgresError } from './postgres-error.ts';
import { writeCancelKey, writeError, writeNegotiation } from './server-messages.ts';
import { readStartMessage, type StartMessage } from './start-messages.ts';

/** Size limit of the startup message, as in Postgres. */
const STARTUP_BYTES_MAX = 10_000;
const STARTUP_MS_MAX = 60_000;
/** Grace period for running statements at shutdown. The process has 10 s to stop all its roles. */
const STOP_MS_MAX = 8_000;
/** How long a client whose access has ended may take to read the reason. */
const LAST_MESSAGE_MS_MAX = 1_000;
const CANCEL_KEY_BYTES = 8;

/** The base type, the role's `endpoint`, supplies the listen address and the TLS files. */
export interface PostgresServerOptions extends NonNullable<RoleConfig['endpoint']> {
  engine: SqlEngine;
  /** The user name is the id of an access key, and the password is its secret. */
  findUser: FindUser;
  measure: MeasureQuery;
  audit?: AuditLog | undefined;
  log: Logger;
  /** Called if the port is taken; see `RoleConfig`. */
  onPortTaken?: (() => void) | undefined;
  /** @default 200 */
  connectionsMax?: number;
  /** Size limit of a client message, such as a query with its parameters. @default 64 MiB */
  messageBytesMax?: number;
}

export interface PostgresServer {
  /** The address for clients, as `host:port`. */
  readonly address: string;
  readonly clients: { readonly connected: number; readonly max: number };
  /** Stops accepting connections, and gives running statements a few seconds to finish. */
  stop(): Promise<void>;
}

/** Serves the Postgres protocol to clients outside the cluster. Rejects if the port is in use. */
export async function servePostgres(options: PostgresServerOptions): Promise<PostgresServer> {
  const { listen = '127.0.0.1:0', tls, onPortTaken, connectionsMax = 200, log } = options;
  const secure = tls && (await ServerCertificate.open(tls));
  const clients = new Set<Client>();
  const byKey = new Map<string, Connection>();
  const keys = new KeyWatch(options.findUser);
  const server = createServer({ noDelay: true, keepAlive: true }, (socket) => {
    const client = new Client(socket, { ...options, secure, byKey, keys, isFull: clients.size >= connectionsMax });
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
      secure?.close();
      const closed = new Promise((resolve) => server.close(resolve));
      for (const client of clients) client.stop();
      const deadline = setTimeout(() => {
        for (const client of clients) client.destroy();
      }, STOP_MS_MAX);
      await closed;
      clearTimeout(deadline);
    },
  };
}

const hidden = (error: unknown): PostgresError =>
  isDatabaseUnavailable(error)
    ? new PostgresError('cannotConnectNow', 'the server cannot reach its catalogue now; try again shortly')
    : new PostgresError('internalError', 'the server has failed');

interface ClientOptions extends PostgresServerOptions {
  readonly secure: ServerCertificate | undefined;
  readonly byKey: Map<string, Connection>;
  readonly keys: KeyWatch;
  readonly isFull: boolean;
}

/** The lifecycle of one client socket: TLS, startup, authentication and shutdown. */
class Client {
  #socket: Socket;
  readonly #options: ClientOptions;
  #inbox: Inbox;
  #outbox: Outbox;
  #connection: Connection | undefined;
  /** Is set once the client has named a user. */
  #record: RecordAccess | undefined;
  #session: SqlSession | undefined;
  #stopWatching: (() => void) | undefined;

  constructor(socket: Socket, options: ClientOptions) {
    this.#options = options;
    this.#socket = socket;
    this.#inbox = new Inbox(socket);
    this.#outbox = new Outbox(socket);
    // Ignored, because a `close` event follows, which the inbox reports.
    socket.on('error', () => {});
  }

  async serve(): Promise<void> {
    const deadline = setTimeout(() => this.destroy(), STARTUP_MS_MAX);
    try {
      const start = await this.#start();
      const connection = start && (await this.#open(start));
      clearTimeout(deadline);
      await connection?.serve();
    } catch (error) {
      // Hide other errors: they may reveal cluster internals, and the client may not be authenticated.
      const shown = error instanceof PostgresError ? error : hidden(error);
      // Only the code is recorded: the message quotes the user name, which may be a misplaced password.
      if (!this.#connection) this.#record?.({ action: LOGIN, refusal: `SQLSTATE ${shown.sqlState}` });
      writeError(this.#outbox, shown, 'FATAL');
      await this.#outbox.flush();
      if (!(error instanceof PostgresError)) throw error;
    } finally {
      clearTimeout(deadline);
      this.#stopWatching?.();
      this.#socket.end();
      await this.#connection?.close();
    }
  }

  /** Disconnects an idle client at once, and a busy one after its reply. */
  stop(): void {
    if (this.#connection?.stop() ?? true) this.#closeForShutdown();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /** Reads messages without a type byte (`false`): encryption requests, then the startup. @returns undefined after a cancel or disconnect */
  async #start(): Promise<Extract<StartMessage, { kind: 'start' }> | undefined> {
    for (;;) {
      const frame = await this.#inbox.next(false, STARTUP_BYTES_MAX);
      const message = frame && readStartMessage(frame.body);
      if (message?.kind === 'cancel') this.#options.byKey.get(message.key)?.cancel();
      if (!message || message.kind === 'cancel') return undefined;
      if (message.kind === 'start') return message;
      const secure = message.kind === 'tls' && !(this.#socket instanceof TLSSocket) ? this.#options.secure : undefined;
      this.#socket.write(secure ? 'S' : 'N');
      if (secure) this.#encrypt(secure);
    }
  }

  #encrypt({ context: secureContext, SNICallback }: ServerCertificate): void {
    // Plaintext received before the handshake could have been injected by a third party.
    if (!this.#inbox.release()) throw new PostgresError('protocolViolation', 'the client has sent more before encryption began');
    this.#socket = new TLSSocket(this.#socket, { isServer: true, secureContext, SNICallback });
    this.#socket.on('error', () => {});
    this.#inbox = new Inbox(this.#socket);
    this.#outbox = new Outbox(this.#socket);
  }

  async #open({ minor, parameters }: Extract<StartMessage, { kind: 'start' }>): Promise<Connection | undefined> {
    const { engine, findUser, measure, secure, isFull, byKey, messageBytesMax = 64 * 1024 ** 2 } = this.#options;
    const actor = accessKeyActor(parameters.get('user'), this.#socket.remoteAddress);
    this.#record = (access) => this.#options.audit?.record('sql', actor, access);
    if (isFull) throw new PostgresError('tooManyConnections', 'sorry, too many clients already');
    if (secure && !(this.#socket instanceof TLSSocket)) {
      throw new PostgresError('invalidAuthorization', 'the server accepts only encrypted connections', { hint: 'Use sslmode=require.' });
    }
    const unknownOptions = [...parameters.keys()].filter((name) => name.startsWith('_pq_.'));
    if (minor > 0 || unknownOptions.length > 0) writeNegotiation(this.#outbox, unknownOptions);
    const name = parameters.get('user');
    if (!name) throw new PostgresError('invalidAuthorization', 'no PostgreSQL user name specified in startup packet');
    const user = await authenticate(name, findUser, this.#inbox, this.#outbox);
    if (!user) return undefined;

    const open: SqlEngine['open'] = async (...given) => (this.#session = await engine.open(...given));
    const connection = await Connection.open({ ...engine, open }, { ...user, record: this.#record }, parameters, {
      inbox: this.#inbox,
      outbox: this.#outbox,
      measure,
      messageBytesMax,
    });
    this.#connection = connection;
    this.#record({ action: LOGIN });
    this.#stopWatching = this.#options.keys.add(name, user, (reason) => this.#endAccess(reason));
    const key = randomBytes(CANCEL_KEY_BYTES);
    byKey.set(key.toString('hex'), connection);
    this.#socket.once('close', () => {
      byKey.delete(key.toString('hex'));
      connection.cancel();
    });
    writeCancelKey(this.#outbox, key);
    return connection;
  }

  #endAccess(reason: string): void {
    const error = new PostgresError('invalidAuthorization', `terminating connection because ${reason}`);
    this.#record!({ action: 'session', refusal: reason });
    this.#connection!.stop();
    this.#connection!.cancel(error);
    // A closed session refuses the statements and commits that the client has already sent.
    this.#session!.close().catch((error) => this.#options.log.warn({ error }, 'postgres.connection-failed'));
    writeError(this.#outbox, error, 'FATAL');
    void this.#outbox.flush();
    this.#socket.end();
    setTimeout(() => this.destroy(), LAST_MESSAGE_MS_MAX).unref();
  }

  #closeForShutdown(): void {
    writeError(this.#outbox, new PostgresError('adminShutdown', 'terminating connection because the server stops'), 'FATAL');
    this.#outbox.flush().finally(() => this.#socket.end());
  }
}
