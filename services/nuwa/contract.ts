import { z } from 'zod';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { rootResourceOf } from '../kuafu/resource-contract.ts';
import { newNodeResource, operationResources, pathResource, ZHONGKUI_PATH } from './core/tree/resources.ts';
import { NuwaError } from './error-contract.ts';

// The client interface is in a separate file only to keep this one short. Import everything from here.
export type * from './client-contract.ts';
export * from './error-contract.ts';

/**
 * Nuwa's public interface: the node model, the client interface and the errors.
 *
 * A *revision* numbers a change of the tree: a positive integer that grows by one per change. A node's *version* counts how often its value was set,
 * from 0 at its creation. Paths are absolute, `/a/b`. Each segment has 1 to 255 bytes, is neither `.` nor `..`, and has no `/`, no control characters
 * and no characters beyond U+FFFF.
 */
export const VALUE_BYTES_MAX = 1_048_576;

/**
 * The changes that a watcher has not seen yet are no longer kept. `snapshot` has the current state instead: the watched node (if it exists) and,
 * for a recursive watch, everything below it.
 */
export class CompactedError extends NuwaError {
  readonly snapshot: NodesSnapshot;

  constructor(message: string, snapshot: NodesSnapshot, options: { cause?: unknown; details?: Record<string, unknown> } = {}) {
    super('Compacted', message, options);
    this.snapshot = snapshot;
  }
}

/**
 * The current state of some nodes. It is read in several calls, so each node is as of a revision between `revision` and `readTo`. A watch that starts
 * at `revision` misses nothing, but may repeat changes that a node already includes (up to its `modifyRevision`).
 */
export interface NodesSnapshot {
  /** Parents before children. */
  readonly nodes: NuwaNode[];
  readonly revision: number;
  readonly readTo: number;
}

const bytes: z.ZodType<Uint8Array> = z.instanceof(Uint8Array);

export const nuwaNodeSchema = z.object({
  path: z.string(),
  value: bytes,
  version: z.number().int(),
  createRevision: z.number().int(),
  modifyRevision: z.number().int(),
  createdAtMs: z.number(),
  modifiedAtMs: z.number(),
  creator: z.string(),
  /** The session that owns the node. The node is deleted when the session ends. */
  ephemeralOwner: z.string().optional(),
  /** The node is deleted automatically when it was not set for this long and has no children. */
  ttlMs: z.number().int().optional(),
  /** The node is deleted automatically some time after its last child was deleted. */
  container: z.boolean().optional(),
  childCount: z.number().int(),
});
export type NuwaNode = z.infer<typeof nuwaNodeSchema>;

export const nuwaEventSchema = z.object({
  kind: z.enum(['created', 'changed', 'deleted']),
  path: z.string(),
  revision: z.number().int(),
  /** The new value; absent for `deleted`. */
  value: bytes.optional(),
});
export type NuwaEvent = z.infer<typeof nuwaEventSchema>;

/** All metadata of a node except its creator; ZooKeeper's Stat. */
export interface NodeStat {
  createRevision: number;
  modifyRevision: number;
  createdAtMs: number;
  modifiedAtMs: number;
  version: number;
  /** How often a child was created or deleted, and the revision of the last time (or of the node's own creation). */
  childVersion: number;
  childRevision: number;
  aclVersion: number;
  ephemeralOwner: string | undefined;
  valueBytes: number;
  childCount: number;
}

/** Bits of AclEntry.permissions. */
export const PERMISSIONS = { read: 1, write: 2, create: 4, delete: 8, admin: 16, all: 31 } as const;
export interface AclEntry {
  permissions: number;
  /** `world` (id `anyone`) or `digest` (id `user:base64(sha1(user:password))`), as in ZooKeeper. */
  scheme: string;
  id: string;
}
export type Acl = readonly AclEntry[];
/** The default ACL. */
export const OPEN_ACL: Acl = [{ permissions: PERMISSIONS.all, scheme: 'world', id: 'anyone' }];

/** What a service instance registers about itself; stored as JSON in `/services/<service>/<instance>`. */
export const serviceInfoSchema = z.object({
  /** Kuafu address, `tcp://host:port`. */
  address: z.string(),
  node: z.string().optional(),
  rack: z.string().optional(),
  pid: z.number().int().optional(),
  /** Service-specific values, such as free disk space. */
  attributes: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).default({}),
});
export type ServiceInfo = z.input<typeof serviceInfoSchema>;
export type RegisteredService = z.output<typeof serviceInfoSchema>;

/** Parses the value of a registration node. Throws if it is invalid, since any client may have written it. */
export function parseServiceInfo(value: Uint8Array): RegisteredService {
  return serviceInfoSchema.parse(JSON.parse(new TextDecoder().decode(value)));
}

export const SERVICES_PATH = '/services';
/** Paths with data of Feitian's own services. ZooKeeper clients, which have no Feitian keys, cannot access them (zookeeper/feitian-nodes.ts). */
export const FEITIAN_PATHS = ['/dayu', '/fuxi', '/nodes', '/pangu', SERVICES_PATH, ZHONGKUI_PATH] as const;
/** The nodes below this one are for ZooKeeper clients that Feitian itself runs. Their ACLs say who may use them (client/guests.ts). */
export const GUESTS_PATH = '/dayu/guests';
export const SESSION_TTL_MS_DEFAULT = 5_000;
export const SESSION_TTL_MS_MIN = 100;
export const SESSION_TTL_MS_MAX = 600_000;
/** Size of a session's request window: a client does not send a change whose number is this far above its lowest unanswered request. */
export const REQUESTS_AHEAD_MAX = 512;
/** Longest time that a poll waits for a change. A shorter time causes more calls, a longer one delays the detection of a lost connection. */
export const POLL_WAIT_MS_MAX = 20_000;

export const TRANSACTION_OPERATIONS_MAX = 1_000;
export const TRANSACTION_BYTES_MAX = 2 * VALUE_BYTES_MAX;

const sessionId = z.string().min(1).max(128);
const revision = z.number().int().nonnegative();
/** `servers`: the addresses of the group's members, if the server announces them. */
const sessionReply = z.object({ revision, servers: z.array(z.string()).optional() });

/** Identifies a change, so that a retry is applied only once. `settled`: the client has the replies to all requests below this number. */
const requestId = { session: sessionId, request: z.number().int().positive(), settled: z.number().int().nonnegative() };
/** Compare-and-set condition: change the node only if it has this version, or was created by this revision. Errors: BadVersion. */
const compareAndSet = { version: z.number().int().optional(), createRevision: z.number().int().optional() };

const createOptions = {
  ephemeral: z.boolean().optional(),
  sequential: z.boolean().optional(),
  parents: z.boolean().optional(),
  /** If an ephemeral node exists at the path, delete it first, atomically. */
  replace: z.boolean().optional(),
  container: z.boolean().optional(),
  ttlMs: z.number().int().positive().optional(),
  acl: z
    .array(z.object({ permissions: z.number().int(), scheme: z.string(), id: z.string() }))
    .readonly()
    .optional(),
};
const stale = z.boolean().optional();

export const operationSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('create'), path: z.string(), value: bytes, ...createOptions }),
  z.object({ kind: z.literal('set'), ...compareAndSet, path: z.string(), value: bytes }),
  z.object({ kind: z.literal('delete'), ...compareAndSet, path: z.string(), recursive: z.boolean().optional() }),
  z.object({ kind: z.literal('check'), ...compareAndSet, path: z.string(), absent: z.boolean().optional() }),
]);

const memberSchema = z.object({ id: z.string(), address: z.string(), role: z.enum(['voter', 'learner']) });

export const serverStatusSchema = z.object({
  id: z.string(),
  role: z.enum(['follower', 'preCandidate', 'candidate', 'leader']),
  term: z.number().int(),
  /** The leader that it follows; absent if it knows none. */
  leader: z.string().optional(),
  lastIndex: z.number().int(),
  commitIndex: z.number().int(),
  appliedIndex: z.number().int(),
  snapshotIndex: z.number().int(),
  revision,
  sessions: z.number().int(),
  watches: z.number().int(),
  nodes: z.number().int(),
  logBytes: z.number().int(),
  /** False when it can no longer write its log. */
  writable: z.boolean(),
  /**
   * Set if the server does not fully participate in its Raft group: it is `waiting` for all servers of a new group, was `refused` permanently, or is
   * `voteless`: the group counts it as a voter, but it lacks the files with which that voter ran, so it must not vote.
   */
  part: z.enum(['waiting', 'refused', 'voteless']).optional(),
  /** Human-readable problems; empty if the server knows of none. */
  problems: z.array(z.string()).default([]),
  members: z.array(memberSchema),
  /** Replication progress of each other member. Only the leader reports it. */
  progress: z.array(
    z.object({ id: z.string(), matchIndex: z.number().int(), state: z.enum(['probe', 'replicate', 'snapshot']), active: z.boolean() }),
  ),
  /** `host:port` for ZooKeeper clients, if enabled. */
  zookeeper: z.string().optional(),
  uptimeMs: z.number(),
});
export type ServerStatus = z.infer<typeof serverStatusSchema>;

const READ_PATH = { operation: 'read', on: pathResource } as const;
const WRITE_PATH = { operation: 'write', on: pathResource } as const;
const ADMIN = { operation: 'admin', on: rootResourceOf('nuwa') } as const;

/** Nuwa over Kuafu. All calls can safely be repeated: reads change nothing, and changes have a request number. */
export const nuwaService = defineService('nuwa', {
  errors: NuwaError,
  methods: {
    /** Opens a session with this id. Does nothing if it is already open. */
    openSession: idempotentMethod({
      request: z.object({
        session: sessionId,
        ttlMs: z.number().int().min(SESSION_TTL_MS_MIN).max(SESSION_TTL_MS_MAX),
        creator: z.string().max(255),
      }),
      response: sessionReply,
      access: 'identified',
    }),
    /** Renews the session for its full TTL. Errors: NoSession. */
    keepAlive: idempotentMethod({ request: z.object({ session: sessionId }), response: sessionReply, access: 'identified' }),
    closeSession: idempotentMethod({ request: z.object({ session: sessionId }), response: z.object({ revision }), access: 'identified' }),
    create: idempotentMethod({
      request: z.object({ ...requestId, path: z.string(), value: bytes, ...createOptions }),
      response: z.object({ path: z.string(), revision }),
      access: { operation: 'write', on: newNodeResource },
    }),
    set: idempotentMethod({
      request: z.object({ ...requestId, ...compareAndSet, path: z.string(), value: bytes }),
      response: z.object({ version: z.number().int(), revision }),
      access: WRITE_PATH,
    }),
    delete: idempotentMethod({
      request: z.object({ ...requestId, ...compareAndSet, path: z.string(), recursive: z.boolean().optional() }),
      response: z.object({ revision }),
      access: WRITE_PATH,
    }),
    transact: idempotentMethod({
      request: z.object({ ...requestId, operations: z.array(operationSchema).min(1).max(TRANSACTION_OPERATIONS_MAX) }),
      response: z.object({ revision, results: z.array(z.object({ path: z.string().optional(), version: z.number().int().optional() })) }),
      access: { operation: 'write', on: ({ operations }, cluster) => operationResources(operations, cluster) },
    }),
    get: idempotentMethod({
      request: z.object({ path: z.string(), stale }),
      response: z.object({ node: nuwaNodeSchema, revision }),
      access: READ_PATH,
    }),
    /** One page of children, sorted by name. `after` is the `next` of the previous page. For NoNode, details.revision has the revision. */
    list: idempotentMethod({
      request: z.object({ path: z.string(), after: z.string().optional(), limit: z.number().int().positive().optional(), stale }),
      response: z.object({ children: z.array(nuwaNodeSchema), next: z.string().optional(), revision }),
      access: READ_PATH,
    }),
    /**
     * Returns the changes at the path after `afterRevision` as soon as there are any, or an empty list after `waitMs`. Continue with the revision
     * of the reply. Without `afterRevision`, returns the current revision at once. Errors: Compacted, BadPath.
     */
    poll: idempotentMethod({
      request: z.object({
        path: z.string(),
        recursive: z.boolean(),
        afterRevision: revision.optional(),
        waitMs: z.number().nonnegative().max(POLL_WAIT_MS_MAX),
      }),
      response: z.object({ events: z.array(nuwaEventSchema), revision }),
      access: READ_PATH,
    }),
    /** Status of the server that is called. */
    status: idempotentMethod({ response: serverStatusSchema, access: 'identified' }),
    /** Changes the group's members, one at a time, and returns once the change is committed. Idempotent. Errors: NotLeader, BadMembers. */
    changeMembers: idempotentMethod({
      request: z.object({
        kind: z.enum(['add', 'promote', 'remove', 'move']),
        id: z.string().min(1).max(64),
        /** The address of the server. `add` and `move` need it. */
        address: z.string().optional(),
      }),
      response: z.object({ members: z.array(memberSchema) }),
      access: ADMIN,
    }),
    /** Transfers the leadership to another server. Errors: NotLeader, BadMembers. */
    transferLeadership: idempotentMethod({
      request: z.object({ to: z.string() }),
      response: z.object({ leader: z.string() }),
      access: ADMIN,
    }),
    /**
     * Describes the newest snapshot on this server's disk; `fresh` makes a new one first. `index` is 0 if there is none. Read it with `readSnapshot`
     * soon, because a snapshot is deleted one minute after its successor is made.
     */
    snapshot: idempotentMethod({
      request: z.object({ fresh: z.boolean().optional() }),
      response: z.object({ index: z.number().int(), term: z.number().int(), bytes: z.number().int() }),
      access: ADMIN,
    }),
    /** Reads a piece of a snapshot file; only the last piece is shorter than requested. Errors: Compacted if the snapshot was deleted. */
    readSnapshot: idempotentMethod({
      request: z.object({
        index: z.number().int(),
        offset: z.number().int().nonnegative(),
        bytes: z
          .number()
          .int()
          .positive()
          .max(4 * 1024 * 1024),
      }),
      response: z.object({ bytes: z.number().int() }),
      replyAttachment: true,
      access: ADMIN,
    }),
  },
});
