import type { Acl, NodeStat, NuwaCode, NuwaEvent } from '../../contract.ts';

/**
 * The commands in Nuwa's Raft log. A command contains everything that it needs, except the time, which comes from the log entry. So all servers that
 * apply the same log get the same tree of nodes.
 */
export type Command = OpenSession | CloseSession | Reap | Write;

export interface OpenSession {
  kind: 'openSession';
  /** Chosen at random by the client, so that opening is idempotent. */
  session: string;
  ttlMs: number;
  creator: string;
  /** The password of a ZooKeeper session. Clients that know it may move the session to another server. */
  password?: Uint8Array;
  /** Fingerprint of the key that opened the session, if callers are authenticated. Only this key can renew, close or use the session. */
  holder?: string;
  /** The connection that now owns the session. Changes from earlier connections are refused. */
  connection?: number;
  /** Only reconnect to an existing session; do not create one. */
  again?: boolean;
}

export interface CloseSession {
  kind: 'closeSession';
  session: string;
  why: 'closed' | 'expired';
}

/** Deletes an empty container node (ZooKeeper's kind) or a node whose TTL is over, unless it has changed since the leader checked it. */
export interface Reap {
  kind: 'reap';
  path: string;
  createRevision: number;
  /** Revision of the value, for nodes with a TTL. */
  modifyRevision: number;
}

/** A change of nodes. `session` and `request` identify it, so that it is applied only once even if it arrives repeatedly. */
export type Write = RequestId & (Change | Transaction);

export type Change = Create | SetValue | Delete | SetAcl;

export interface RequestId {
  session: string;
  /** The request's number, which grows by one with each request of the session. 0: the client never repeats the request, so its reply is not stored. */
  request: number;
  /** The client has the replies to all requests below this number. */
  settled: number;
  /** Identities of a ZooKeeper client, `scheme:id` each. Absent for native clients, whose ACLs are not checked. */
  identities?: string[];
  /** The connection that sent the request, for sessions that belong to one connection at a time. */
  connection?: number;
  /** The reply should include the node's stat. */
  wantStat?: boolean;
}

export interface Create {
  kind: 'create';
  path: string;
  value: Uint8Array;
  /** Create the node without a value; `value` is then empty. */
  noValue?: boolean;
  ephemeral?: boolean;
  sequential?: boolean;
  parents?: boolean;
  /** If an ephemeral node of any session exists at the path, delete it first. This is how a restarted process takes over its predecessor's name. */
  replace?: boolean;
  /** Delete the node automatically some time after its last child was deleted. A new container may stay empty for a while. */
  container?: boolean;
  /** Delete the node automatically when it was not set for this long and has no children. */
  ttlMs?: number;
  acl?: Acl;
}

/** Compare-and-set condition: the node must have this version, this creation revision, or both. */
export interface VersionCondition {
  version?: number;
  createRevision?: number;
}

export interface SetValue extends VersionCondition {
  kind: 'set';
  path: string;
  value: Uint8Array;
  noValue?: boolean;
}

export interface Delete extends VersionCondition {
  kind: 'delete';
  path: string;
  recursive?: boolean;
}

export interface SetAcl {
  kind: 'setAcl';
  path: string;
  acl: Acl;
  aclVersion?: number;
}

/** Succeeds if the node exists and matches the condition, or, with `absent`, if it does not exist. */
export interface Check extends VersionCondition {
  kind: 'check';
  path: string;
  absent?: boolean;
}

/** Applies all operations or none. Each operation sees the effects of those before it. Each change gets its own revision, without gaps. */
export interface Transaction {
  kind: 'transaction';
  operations: (Change | Check)[];
}

/** Index and time of the log entry that has the command. Several commands can share an entry. */
export interface EntryPosition {
  index: number;
  nowMs: number;
}

export type Reply = Done | Refused;

export interface Done {
  kind: 'done';
  /** The revision of the tree afterwards. */
  revision: number;
  path?: string;
  /** The new version of the node or its ACL, after `set` or `setAcl`. */
  version?: number;
  /** The stat of the node right after it was created or set, if it was asked for. */
  stat?: NodeStat;
  /** The results of a transaction, one per operation. */
  results?: { path?: string; version?: number; stat?: NodeStat }[];
}

export interface Refused {
  kind: 'refused';
  code: NuwaCode;
  reason: string;
  /** The revision of the tree when the command was refused. */
  revision: number;
  /** The index of the operation of a transaction that failed, from 0. */
  operation?: number;
  /** For a Conflict, why the check failed. */
  found?: 'NoNode' | 'NodeExists' | 'BadVersion';
}

export interface Applied {
  reply: Reply;
  /** One event per revision, in order. */
  events: NuwaEvent[];
}
