import { type Acl, PERMISSIONS } from '../contract.ts';
import { nodeAllows } from '../core/tree/acl.ts';
import type { TreeNode } from '../core/tree/node.ts';
import { parsePath } from '../core/tree/path.ts';
import type { TreeState } from '../core/tree/state.ts';
import { multiHeader } from './changes.ts';
import { isInternalPath } from './feitian-nodes.ts';
import { ERRORS, EVENTS, OPS, sessionNameOf, writeAcl, writeStat } from './protocol.ts';
import { countVisibleBelow, visibleNames, visibleNodeAt, visibleStat } from './system-nodes.ts';
import { type ConnectionWatches, notificationOf, WatchesFull, type ZkWatchKind } from './watches.ts';
import { MalformedPacket, type Reader, type Writer } from './wire.ts';

/** If the answer to a multi-read exceeds this size, the remaining reads are refused. */
const READ_MANY_BYTES_MAX = 16 * 1024 * 1024;

/** What a ZooKeeper client's read can access: Nuwa's tree, without Feitian's internal nodes (`visible…`), and the state of its connection. */
export interface ReadContext {
  state: TreeState;
  identities: readonly string[];
  watches: ConnectionWatches;
  sessionHex: string;
  /** The address of the client. */
  from: string;
}

/** Reads the tree and sets the requested watches. Returns an error code, or a function that writes the body of the reply. */
export type ReadOperation = (context: ReadContext) => number | ((writer: Writer) => void);

/** Decodes a ZooKeeper request that changes nothing; undefined for other requests. The caller executes the returned read later, in request order. */
export function decodeRead(op: number, reader: Reader): ReadOperation | undefined {
  switch (op) {
    case OPS.exists: {
      const path = reader.string();
      return existsRead(path, reader.bool());
    }
    case OPS.getData: {
      const path = reader.string();
      return dataRead(path, reader.bool());
    }
    case OPS.getChildren:
    case OPS.getChildren2: {
      const path = reader.string();
      return childrenRead(path, reader.bool(), op === OPS.getChildren2);
    }
    case OPS.getAcl: {
      const path = reader.string();
      return ({ state, identities }) =>
        withNode(state, path, (node) => {
          if (!nodeAllows(node, PERMISSIONS.read, identities) && !nodeAllows(node, PERMISSIONS.admin, identities)) return ERRORS.noAuth;
          const mayChange = nodeAllows(node, PERMISSIONS.admin, identities);
          return (writer) => {
            writeAcl(writer, mayChange ? node.acl : withoutSecrets(node.acl));
            writeStat(writer, visibleStat(path, node));
          };
        });
    }
    case OPS.sync: {
      const path = reader.string();
      return () => (writer) => writer.string(path);
    }
    case OPS.multiRead:
      return multiRead(reader);
    case OPS.getAllChildrenNumber: {
      const path = reader.string();
      return ({ state, identities }) =>
        withNode(state, path, (node) => {
          if (!nodeAllows(node, PERMISSIONS.read, identities)) return ERRORS.noAuth;
          const count = countVisibleBelow(path, node);
          return (writer) => writer.int(count);
        });
    }
    case OPS.getEphemerals: {
      const prefix = reader.string();
      return ({ state, sessionHex }) => {
        const paths = [...(state.sessions.get(sessionNameOf(sessionHex))?.ephemerals ?? [])]
          .filter((path) => path.startsWith(prefix))
          .sort();
        return (writer) => writer.vector(paths, (path) => writer.string(path));
      };
    }
    default:
      return undefined;
  }
}

function existsRead(path: string, watch: boolean): ReadOperation {
  return ({ state, watches }) => {
    if (isInternalPath(path)) return ERRORS.noAuth;
    const node = visibleNodeAt(state, path);
    if (!node && parsePath(path).problem) return ERRORS.badArguments;
    if (watch && !watches.add(node ? 'data' : 'exist', path)) return ERRORS.quotaExceeded;
    return node ? (writer) => writeStat(writer, visibleStat(path, node)) : ERRORS.noNode;
  };
}

function dataRead(path: string, watch: boolean): ReadOperation {
  return ({ state, identities, watches }) =>
    withNode(state, path, (node) => {
      if (!nodeAllows(node, PERMISSIONS.read, identities)) return ERRORS.noAuth;
      if (watch && !watches.add('data', path)) return ERRORS.quotaExceeded;
      return (writer) => {
        if (node.hasValue) writer.buffer(node.value);
        else writer.noBuffer();
        writeStat(writer, visibleStat(path, node));
      };
    });
}

function childrenRead(path: string, watch: boolean, withStat: boolean): ReadOperation {
  return ({ state, identities, watches }) =>
    withNode(state, path, (node) => {
      if (!nodeAllows(node, PERMISSIONS.read, identities)) return ERRORS.noAuth;
      if (watch && !watches.add('child', path)) return ERRORS.quotaExceeded;
      return (writer) => {
        writer.vector(visibleNames(path, node), (name) => writer.string(name));
        if (withStat) writeStat(writer, visibleStat(path, node));
      };
    });
}

function multiRead(reader: Reader): ReadOperation {
  const parts: { op: number; look: ReadOperation }[] = [];
  for (;;) {
    const op = reader.int();
    const done = reader.bool();
    reader.int();
    if (done) break;
    const read = op === OPS.getData || op === OPS.getChildren ? decodeRead(op, reader) : undefined;
    if (!read) throw new MalformedPacket(`operation ${op} among several reads`);
    parts.push({ op, look: read });
  }
  return (context) => {
    const results = parts.map(({ op, look: read }) => ({ op, result: read(context) }));
    return (writer) => {
      const begin = writer.pending;
      for (const { op, result } of results) {
        if (typeof result === 'number') writeReadError(writer, result);
        // A request may ask for the same large value a hundred thousand times.
        else if (writer.pending - begin > READ_MANY_BYTES_MAX) writeReadError(writer, ERRORS.quotaExceeded);
        else {
          multiHeader(writer, op, false, 0);
          result(writer);
        }
      }
      multiHeader(writer, OPS.error, true, -1);
    };
  };
}

function writeReadError(writer: Writer, error: number): void {
  multiHeader(writer, OPS.error, false, error);
  writer.int(error);
}

/** Clients without permission to change an ACL see the names in it, but not the password hashes. */
function withoutSecrets(acl: Acl): Acl {
  return acl.map((entry) => (entry.scheme === 'digest' ? { ...entry, id: `${entry.id.split(':', 1)[0]}:x` } : entry));
}

function withNode<T>(state: TreeState, path: string, read: (node: TreeNode) => T): T | number {
  if (isInternalPath(path)) return ERRORS.noAuth;
  const node = visibleNodeAt(state, path);
  if (node) return read(node);
  return parsePath(path).problem ? ERRORS.badArguments : ERRORS.noNode;
}

/**
 * Decodes `setWatches` or `setWatches2`, in which a reconnected client, possibly from another server, sends the nodes that it watched and the last
 * change that it saw. Changes since then are reported at once, and the remaining watches are set again.
 */
export function readSetWatches(op: number, reader: Reader): ReadOperation {
  const seenZxid = reader.long();
  const paths = (): string[] => reader.vector(() => reader.string());
  const data = paths();
  const exist = paths();
  const child = paths();
  const persistent = op === OPS.setWatches2 ? paths() : [];
  const recursive = op === OPS.setWatches2 ? paths() : [];
  return ({ state, watches }) => {
    const missed: [type: number, path: string][] = [];
    const restoreWatch = (kind: ZkWatchKind, path: string): void => {
      if (parsePath(path).problem || isInternalPath(path)) return;
      if (!watches.add(kind, path)) throw new WatchesFull('a reconnected client has too many watches');
    };
    for (const path of data) {
      const node = visibleNodeAt(state, path);
      if (!node) missed.push([EVENTS.deleted, path]);
      else if (node.modifyRevision > seenZxid) missed.push([EVENTS.changed, path]);
      else restoreWatch('data', path);
    }
    for (const path of exist) {
      if (visibleNodeAt(state, path)) missed.push([EVENTS.created, path]);
      else restoreWatch('exist', path);
    }
    for (const path of child) {
      const node = visibleNodeAt(state, path);
      if (!node) missed.push([EVENTS.deleted, path]);
      else if (node.childRevision > seenZxid) missed.push([EVENTS.children, path]);
      else restoreWatch('child', path);
    }
    for (const path of persistent) restoreWatch('persistent', path);
    for (const path of recursive) restoreWatch('recursive', path);
    for (const [type, path] of missed) if (!isInternalPath(path)) watches.connection.notify(notificationOf(type, path));
    return () => {};
  };
}
