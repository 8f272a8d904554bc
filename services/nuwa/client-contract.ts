import type { Acl, NuwaEvent, NuwaNode, ServiceInfo } from './contract.ts';

/** Nuwa's client interface, modelled on ZooKeeper: a tree of nodes, sessions, watches, and recipes such as locks and elections. */
export interface CreateOptions {
  /** The node belongs to this client's session and is deleted with it. @default false */
  ephemeral?: boolean;
  /** Delete the node automatically when it was not set for this long and has no children. Not with `ephemeral`. */
  ttlMs?: number;
  /** Delete the node automatically some time after its last child was deleted. Not with `ephemeral` or `ttlMs`. @default false */
  container?: boolean;
  /** The server appends a ten-digit counter that never repeats under this parent. @default false */
  sequential?: boolean;
  /** Create missing parents, with empty values. @default false */
  parents?: boolean;
  /** Permissions of ZooKeeper clients on the node. @default everything */
  acl?: Acl;
}

export interface NuwaSession {
  readonly id: string;
  readonly ttlMs: number;
  /** `live`; `jeopardy`: no server has answered for a third of the TTL; `expired`: the ephemeral nodes are deleted. */
  readonly state: 'live' | 'jeopardy' | 'expired';
  /** Called at each change of state. Returns a function that removes the listener. */
  onState(listener: (state: NuwaSession['state']) => void): () => void;
}

/** One step of a transaction. A step sees the effects of the steps before it. `check` changes nothing; if it fails, so does the transaction. */
export type Operation =
  | ({ kind: 'create'; path: string; value: Uint8Array } & CreateOptions)
  | { kind: 'set'; path: string; value: Uint8Array; version?: number }
  | { kind: 'delete'; path: string; version?: number; recursive?: boolean }
  | { kind: 'check'; path: string; version?: number; createRevision?: number; absent?: boolean };

/** What `follow` yields: first a snapshot of all nodes, then each change; and a new snapshot if changes were missed. */
export type FollowUpdate = { kind: 'snapshot'; nodes: NuwaNode[]; revision: number } | { kind: 'event'; event: NuwaEvent };

export interface ReadOptions {
  /** Read the connected server's local state, without consulting the quorum. Cheaper, but may be stale. @default false */
  stale?: boolean;
}

/** All methods throw BadArguments for arguments of a wrong type, without calling a server. */
export interface NuwaClient {
  readonly session: NuwaSession;
  /**
   * @returns the created path (with its counter if sequential) and the revision. Errors: NodeExists, NoNode (parent), BadPath, BadArguments,
   * ValueTooLarge, EphemeralChild, NoSession.
   */
  create(path: string, value: Uint8Array, options?: CreateOptions): Promise<{ path: string; revision: number }>;
  /** Linearizable unless `stale`. Errors: NoNode, BadPath. */
  get(path: string, options?: ReadOptions): Promise<NuwaNode>;
  /** Sets the value. With `version`, only if the node still has that version. Errors: NoNode, BadVersion, ValueTooLarge. */
  set(path: string, value: Uint8Array, options?: { version?: number }): Promise<{ version: number; revision: number }>;
  /** Errors: NoNode, BadVersion, NotEmpty (unless `recursive`). */
  delete(path: string, options?: { version?: number; recursive?: boolean }): Promise<{ revision: number }>;
  /** Applies all operations or none. Errors: those of the operations, and Conflict for a failed check; details.operation is the index, from 0. */
  transact(operations: readonly Operation[]): Promise<{ revision: number; results: { path?: string; version?: number }[] }>;
  /** Children with their values, sorted by name, and the revision at which they were read. Linearizable unless `stale`. Errors: NoNode. */
  list(path: string, options?: ReadOptions): Promise<{ children: NuwaNode[]; revision: number }>;
  /** One page of at most `limit` children, starting after the name `after`. `next` is absent on the last page. */
  listPage(
    path: string,
    options?: ReadOptions & { after?: string; limit?: number },
  ): Promise<{ children: NuwaNode[]; next?: string; revision: number }>;
  /**
   * Yields every change of `path` and, with `recursive`, of everything below it, in order and without gaps. Starts after `afterRevision`
   * (default: now) and ends without an error when `signal` aborts. Continues after a lost connection, on any server. Errors: CompactedError, if
   * the changes are no longer kept or the group never reached `afterRevision`; continue from its `snapshot`.
   */
  watch(path: string, options?: { recursive?: boolean; afterRevision?: number; signal?: AbortSignal }): AsyncIterable<NuwaEvent>;
  /** Waits for a single change. Rejects when `signal` aborts. */
  watchOnce(path: string, options?: { recursive?: boolean; afterRevision?: number; signal?: AbortSignal }): Promise<NuwaEvent>;
  /** Yields the node with its children (with `recursive`, all descendants), then all changes. A missing node gives an empty snapshot. */
  follow(path: string, options?: { recursive?: boolean; signal?: AbortSignal }): AsyncIterable<FollowUpdate>;
  /** Registers `nuwa://<cluster>/<service>/<instance>` until this client is closed. Registers again if the session expires. Errors: BadArguments. */
  register(service: string, instance: string, info: ServiceInfo): Promise<Registration>;
  /** Keeps an ephemeral node at any path, and recreates it if the session expires. Creates missing parents. */
  present(path: string, value: Uint8Array): Promise<Presence>;
  /** Waits for the lock at this path, and holds it until `release` or until the session is lost. Errors: NoSession, and the reason of the signal. */
  lock(path: string, options?: LockOptions): Promise<HeldLock>;
  /** Takes part in the election at this path. Resolves when this client is elected. */
  elect(path: string, value: Uint8Array, options?: { signal?: AbortSignal }): Promise<Leadership>;
  /** Yields the current leader, and each new one, until `signal` aborts; undefined while there is none. */
  observe(path: string, options?: { signal?: AbortSignal }): AsyncIterable<{ value: Uint8Array; token: number } | undefined>;
  /** A double barrier: `parties` clients wait for each other when they enter, and again when they leave. */
  barrier(path: string, parties: number): Barrier;
  /** Returns the numbers 1, 2, 3, … of this path, each to only one caller. A number whose reply was lost is skipped. */
  sequence(path: string): { next(): Promise<number> };
  /** Ends the session, which deletes its ephemeral nodes at once, and closes the connections. */
  close(): Promise<void>;
}

export interface LockOptions {
  /** A `shared` lock excludes only `exclusive` ones. @default exclusive */
  mode?: 'exclusive' | 'shared';
  /** Name of the holder, for display only. */
  holder?: string;
  signal?: AbortSignal;
}

export interface HeldLock {
  /**
   * Fencing token: grows with every grant of the lock at this path. Whatever the lock protects must reject a token lower than the highest it has
   * seen. Otherwise a process that was suspended for longer than its session's TTL could still write, because it does not know yet that it lost
   * the lock.
   */
  readonly token: number;
  /** Aborts when the session is in jeopardy or expired, or when the lock's node was deleted. Then stop everything that depends on the lock. */
  readonly lost: AbortSignal;
  /** Whether the lock is held now. Checks the clock too: false after a process pause beyond the session's TTL, even before `lost` aborts. */
  readonly held: boolean;
  release(): Promise<void>;
}

export interface Leadership extends HeldLock {
  /** Errors: NotHeld. */
  setValue(value: Uint8Array): Promise<void>;
}

export interface Barrier {
  /** Resolves when all parties have entered. */
  enter(options?: { signal?: AbortSignal }): Promise<void>;
  /** Resolves when all parties have left. */
  leave(options?: { signal?: AbortSignal }): Promise<void>;
}

export interface Registration {
  readonly path: string;
  update(info: ServiceInfo): Promise<void>;
  unregister(): Promise<void>;
}

export interface Presence {
  readonly path: string;
  /**
   * The revision that created the current node, for use as a fencing token: it grows with each session. Undefined while this client has no node
   * there, as far as it knows.
   */
  readonly token: number | undefined;
  unregister(): Promise<void>;
}
