import { type Logger, silentLogger } from '../base/log.ts';
import { createKuafuClient } from '../kuafu/client.ts';
import { type KuafuClient, KuafuError } from '../kuafu/contract.ts';
import type { Identity } from '../kuafu/guard-contract.ts';
import {
  assertConnect,
  assertName,
  assertOperations,
  assertOptions,
  assertPath,
  assertValue,
  CREATE_OPTIONS,
  DELETE_OPTIONS,
  FOLLOW_OPTIONS,
  LOCK_OPTIONS,
  PAGE_OPTIONS,
  READ_OPTIONS,
  SET_OPTIONS,
  WAIT_OPTIONS,
  WATCH_OPTIONS,
} from './client/arguments.ts';
import { followNodes } from './client/follow.ts';
import { listAllChildren } from './client/list.ts';
import { RegistrationKeeper, type RegistrationPort } from './client/registration.ts';
import { nuwaResolver } from './client/resolver.ts';
import { connectServers, type NuwaRpc } from './client/rpc.ts';
import { noteServers } from './client/server-list.ts';
import { encodeServiceInfo } from './client/service-info.ts';
import { ClientSession } from './client/session-keeper.ts';
import { type OpenSession, Sessions } from './client/sessions.ts';
import { Watches } from './client/watches.ts';
import {
  type Barrier,
  type CreateOptions,
  type FollowUpdate,
  type HeldLock,
  type Leadership,
  type LockOptions,
  type NuwaClient,
  NuwaError,
  type NuwaEvent,
  type NuwaNode,
  type Operation,
  type Presence,
  type ReadOptions,
  type Registration,
  SERVICES_PATH,
  SESSION_TTL_MS_DEFAULT,
  type ServiceInfo,
} from './contract.ts';
import type { RequestId } from './core/tree/command.ts';
import { childNameProblem } from './core/tree/path.ts';
import { DoubleBarrier } from './recipes/barrier.ts';
import type { RecipeContext } from './recipes/context.ts';
import { elect, observe } from './recipes/election.ts';
import { lock } from './recipes/lock.ts';
import { nextNumber } from './recipes/sequence.ts';

export { ensureNode } from './client/ensure-node.ts';
export { followService, type ServiceInstance } from './client/follow-service.ts';
export { createGuestSubtree } from './client/guests.ts';
export { keepFollowing } from './client/keep-following.ts';
export { nuwaResolver } from './client/resolver.ts';
export { currentServers } from './client/server-list.ts';
export { ensureSharedKey, readSharedKey, replaceSharedKey } from './client/shared-key.ts';

export interface ConnectOptions {
  /** Kuafu addresses of the Nuwa servers: `tcp://host:port`, which may be shortened to `host:port`, or `tls://host:port`. */
  addresses: readonly string[];
  cluster: string;
  /** A human-readable name of this client, stored with the nodes that it creates. */
  creator: string;
  /** @default SESSION_TTL_MS_DEFAULT */
  ttlMs?: number;
  /** How long to wait for the first connection to a server. @default 30_000 */
  timeoutMs?: number;
  /**
   * After the session expires, create new ephemeral nodes and locks in a new session. Those of the expired session stay lost.
   * @default false: they fail with NoSession
   */
  renewsSession?: boolean;
  identity?: Identity;
  log?: Logger;
}

/** Nuwa is often started together with its clients, so it may not be ready yet. */
const CONNECT_TIMEOUT_MS = 30_000;
/** Limits how long `close` waits, because the session expires by itself anyway. */
const CLOSE_TIMEOUT_MS = 1_000;

/** Creates a client of Nuwa and opens its session. The client offers the tree's operations, watches, locks, elections and service registration. */
export async function connectNuwa(options: ConnectOptions): Promise<NuwaClient> {
  assertConnect(options);
  const {
    addresses,
    cluster,
    creator,
    ttlMs = SESSION_TTL_MS_DEFAULT,
    timeoutMs = CONNECT_TIMEOUT_MS,
    renewsSession = false,
    identity,
    log = silentLogger,
  } = options;
  let client: Client | undefined;
  const { rpc, kuafu } = connectServers({ addresses, cluster, identity, log, onSuspect: () => client?.serverSuspected() });
  const openSession = async (signal?: AbortSignal): Promise<ClientSession> => {
    const session = new ClientSession({ rpc, ttlMs, creator, log, onServers: (servers) => noteServers(addresses, servers) });
    await session.open(timeoutMs, signal);
    return session;
  };
  try {
    client = new Client({ rpc, kuafu, log, session: await openSession(), openSession, renewsSession });
    return client;
  } catch (error) {
    await kuafu.close();
    throw error;
  }
}

/**
 * Returns a Nuwa client, and a Kuafu client that resolves `nuwa://` addresses through it. Every process of a cluster keeps such a pair for its whole
 * life, so the Nuwa client opens a new session when one expires.
 */
export async function joinCluster(options: {
  cluster: string;
  nuwa: readonly string[];
  creator: string;
  ttlMs?: number;
  timeoutMs?: number;
  identity?: Identity;
  log?: Logger;
}): Promise<{ nuwa: NuwaClient; kuafu: KuafuClient; leave(): Promise<void> }> {
  assertConnect({ ...options, addresses: options?.nuwa });
  const { nuwa: addresses, cluster, identity, log = silentLogger } = options;
  const nuwa = await connectNuwa({ ...options, addresses, renewsSession: true });
  const kuafu = createKuafuClient({ resolver: nuwaResolver(nuwa, { cluster, log }), identity, log });
  const leave = async (): Promise<void> => {
    await kuafu.close();
    await nuwa.close();
  };
  return { nuwa, kuafu, leave };
}

class Client implements NuwaClient {
  readonly #rpc: NuwaRpc;
  readonly #kuafu: KuafuClient;
  readonly #log: Logger;
  readonly #sessions: Sessions;
  readonly #watches: Watches;
  readonly #renewsSession: boolean;
  readonly #registrations = new Set<RegistrationKeeper>();
  readonly #closing = new AbortController();
  /** The highest revision that a server has reported to this client. */
  #seenRevision = 0;
  #closed: Promise<void> | undefined;

  constructor(from: {
    rpc: NuwaRpc;
    kuafu: KuafuClient;
    log: Logger;
    session: ClientSession;
    openSession: OpenSession;
    renewsSession: boolean;
  }) {
    const { rpc, log } = from;
    this.#rpc = rpc;
    this.#kuafu = from.kuafu;
    this.#log = log;
    this.#sessions = new Sessions(from.session, from.openSession, this.#closing.signal);
    this.#watches = new Watches(rpc, this.#closing.signal, () => this.#seenRevision);
    this.#renewsSession = from.renewsSession;
  }

  /** Called when a call to a server failed and is retried on another. */
  serverSuspected(): void {
    this.#watches.move();
  }

  get session(): ClientSession {
    return this.#renewsSession ? this.#sessions.latest : this.#sessions.main;
  }

  async create(path: string, value: Uint8Array, options: CreateOptions = {}): Promise<{ path: string; revision: number }> {
    assertPath(path);
    assertValue(value);
    assertOptions(options, CREATE_OPTIONS);
    const { ephemeral, sequential, parents, container, ttlMs, acl } = options;
    const session = await this.#sessionFor(ephemeral);
    return this.#noteRevision(
      session.write((id) => this.#rpc.create({ ...id, path, value, ephemeral, sequential, parents, container, ttlMs, acl })),
    );
  }

  async get(path: string, options: ReadOptions = {}): Promise<NuwaNode> {
    assertPath(path);
    assertOptions(options, READ_OPTIONS);
    return (await this.#noteRevision(this.#rpc.get({ path, stale: options.stale }))).node;
  }

  async set(path: string, value: Uint8Array, options: { version?: number } = {}): Promise<{ version: number; revision: number }> {
    assertPath(path);
    assertValue(value);
    assertOptions(options, SET_OPTIONS);
    const session = await this.#sessions.live();
    return this.#noteRevision(session.write((id) => this.#rpc.set({ ...id, path, value, version: options.version })));
  }

  async delete(path: string, options: { version?: number; recursive?: boolean } = {}): Promise<{ revision: number }> {
    assertPath(path);
    assertOptions(options, DELETE_OPTIONS);
    const session = await this.#sessions.live();
    const { version, recursive } = options;
    return this.#noteRevision(session.write((id) => this.#rpc.delete({ ...id, path, version, recursive })));
  }

  async transact(operations: readonly Operation[]): Promise<{ revision: number; results: { path?: string; version?: number }[] }> {
    assertOperations(operations);
    const session = await this.#sessionFor(operations.some((operation) => operation.kind === 'create' && operation.ephemeral));
    return this.#noteRevision(session.write((id) => this.#rpc.transact({ ...id, operations: [...operations] })));
  }

  async list(path: string, options: ReadOptions = {}): Promise<{ children: NuwaNode[]; revision: number }> {
    assertPath(path);
    assertOptions(options, READ_OPTIONS);
    const { children, revision } = await this.#noteRevision(listAllChildren(this.#rpc, path, undefined, options.stale));
    return { children, revision };
  }

  async listPage(
    path: string,
    options: ReadOptions & { after?: string; limit?: number } = {},
  ): Promise<{ children: NuwaNode[]; next?: string; revision: number }> {
    assertPath(path);
    assertOptions(options, PAGE_OPTIONS);
    const { after, limit, stale } = options;
    return await this.#noteRevision(this.#rpc.list({ path, after, limit, stale }));
  }

  watch(path: string, options: WatchArguments = {}): AsyncIterable<NuwaEvent> {
    assertPath(path);
    assertOptions(options, WATCH_OPTIONS);
    const { recursive, afterRevision, signal } = options;
    return this.#watches.watch(path, { recursive, afterRevision, signal });
  }

  async watchOnce(path: string, options: WatchArguments = {}): Promise<NuwaEvent> {
    assertPath(path);
    assertOptions(options, WATCH_OPTIONS);
    options.signal?.throwIfAborted();
    for await (const event of this.watch(path, options)) return event;
    options.signal?.throwIfAborted();
    throw new KuafuError('Unavailable', 'the client is closed');
  }

  follow(path: string, options: { recursive?: boolean; signal?: AbortSignal } = {}): AsyncIterable<FollowUpdate> {
    assertPath(path);
    assertOptions(options, FOLLOW_OPTIONS);
    const { recursive = false, signal } = options;
    return followNodes({ watches: this.#watches, path, recursive, signal, log: this.#log });
  }

  async register(service: string, instance: string, info: ServiceInfo): Promise<Registration> {
    return this.#keepRegistered(
      `${SERVICES_PATH}/${validName('service', service)}/${validName('instance', instance)}`,
      encodeServiceInfo(info),
    );
  }

  async present(path: string, value: Uint8Array): Promise<Presence> {
    assertPath(path);
    return this.#keepRegistered(path, value);
  }

  async #keepRegistered(path: string, value: Uint8Array): Promise<RegistrationKeeper> {
    assertValue(value);
    const registration = new RegistrationKeeper(path, value, this.#registrationPort(), this.#log);
    await registration.start();
    this.#registrations.add(registration);
    return registration;
  }

  async lock(path: string, options?: LockOptions): Promise<HeldLock> {
    assertPath(path);
    assertOptions(options, LOCK_OPTIONS);
    return await lock(this.#recipeContext(await this.#sessionFor(true)), path, options);
  }

  async elect(path: string, value: Uint8Array, options?: { signal?: AbortSignal }): Promise<Leadership> {
    assertPath(path);
    assertValue(value);
    assertOptions(options, WAIT_OPTIONS);
    return await elect(this.#recipeContext(await this.#sessionFor(true)), path, value, options);
  }

  observe(path: string, options: { signal?: AbortSignal } = {}): AsyncIterable<{ value: Uint8Array; token: number } | undefined> {
    assertPath(path);
    assertOptions(options, WAIT_OPTIONS);
    return observe(this.#recipeContext(), path, options.signal);
  }

  barrier(path: string, parties: number): Barrier {
    assertPath(path);
    return new DoubleBarrier(this.#recipeContext(), path, parties);
  }

  sequence(path: string): { next(): Promise<number> } {
    assertPath(path);
    return { next: () => nextNumber(this.#recipeContext(), path) };
  }

  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#closing.abort();
    for (const registration of this.#registrations) registration.stop();
    await this.#sessions.close(CLOSE_TIMEOUT_MS);
    await this.#kuafu.close();
  }

  #recipeContext(session = this.session): RecipeContext {
    return { rpc: this.#rpc, log: this.#log, sessions: this.#sessions, session, watches: this.#watches };
  }

  /** Ephemeral nodes must belong to the session that the `session` getter exposes. Other changes can use any live session. */
  async #sessionFor(isEphemeral: boolean | undefined): Promise<ClientSession> {
    const { main } = this.#sessions;
    if (!isEphemeral || this.#renewsSession) return this.#sessions.live();
    if (main.state === 'expired') throw new NuwaError('NoSession', `session ${main.id} expired`);
    return main;
  }

  async #noteRevision<T extends { revision: number }>(reply: Promise<T>): Promise<T> {
    const result = await reply;
    if (result.revision > this.#seenRevision) this.#seenRevision = result.revision;
    return result;
  }

  #registrationPort(): RegistrationPort {
    const write = <T>(call: (id: RequestId) => Promise<T>): Promise<T> => this.#sessions.write(call);
    return {
      createOwned: (path, value, replace) =>
        write((id) => this.#rpc.create({ ...id, path, value, ephemeral: true, parents: true, replace })),
      setOwned: (path, value, createRevision) => write((id) => this.#rpc.set({ ...id, path, value, createRevision })),
      deleteOwned: (path, createRevision) => write((id) => this.#rpc.delete({ ...id, path, createRevision })),
      get: (path) => this.#rpc.get({ path }),
      watch: (path, options) => this.watch(path, options),
    };
  }
}

/** Checks a part of a `nuwa://` address. Errors: BadArguments. */
function validName(what: string, name: string): string {
  assertName(what === 'service' ? 'a service' : 'an instance', name);
  const problem = name.includes('/') ? 'it must be a single name without /' : childNameProblem(`/${name}`, name);
  if (problem !== undefined)
    throw new NuwaError(
      'BadArguments',
      `${JSON.stringify(name)} is not a valid name for ${what === 'service' ? 'a' : 'an'} ${what}: ${problem}`,
    );
  return name;
}

type WatchArguments = { recursive?: boolean; afterRevision?: number; signal?: AbortSignal };
