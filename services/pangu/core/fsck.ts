import type { ChunkState, FileKind, FileState } from './states.ts';

/**
 * The problems that fsck can find, from a file's rows, the registered chunk servers, and their reports about replicas. Severity `error`: data is lost
 * or unreadable, has fewer replicas than possible, or the tables are inconsistent. `warning`: the problem resolves itself (a server restarts, one
 * replica too many), or the data is safe but could be safer.
 */
export const FSCK_KINDS = [
  'unavailable', // no replica was found on any server that answered, or all that were found are damaged
  'under', // fewer replicas than the file wants and the available servers could have
  'bad', // a replica's bytes do not match their checksums, it is stale, or it differs from the others
  'missing', // a replica's file is not on its disk
  'holes', // the chunks of a closed file leave a gap, overlap, or are not sealed
  'size', // the size of a file is not the sum of its chunks
  'abandoned', // its writer has failed, and no master has closed it
  'quota', // the recorded usage of a quota is wrong
  'away', // a replica is on a server that is down; it counts until the server is considered dead
  'over', // more replicas than the file wants
  'crowded', // all replicas are in one rack, although there are others
  'unverified', // a chunk server did not answer
] as const;
export type FsckKind = (typeof FSCK_KINDS)[number];

const WARNINGS: readonly FsckKind[] = ['away', 'over', 'crowded', 'unverified'];

export function severityOf(kind: FsckKind): 'error' | 'warning' {
  return WARNINGS.includes(kind) ? 'warning' : 'error';
}

export interface Finding {
  kind: FsckKind;
  detail: string;
  nodes: string[];
}

export interface FsckServer {
  id: string;
  rack: string;
  draining?: boolean;
  freeBytes?: number;
  /** The largest free space on a single disk. @default freeBytes */
  chunkRoomBytes?: number;
}

/** What a chunk server reports about one replica. */
export interface ReplicaReport {
  node: string;
  /** Absent: nothing is wrong, or it is unknown. */
  problem?: { kind: 'bad' | 'missing' | 'unverified'; detail: string };
  /** The replica's file is shorter than the chunk. */
  isShort?: boolean;
  /** Readers may get data from this replica. Also true if only some of its blocks are damaged, or if its server cannot check it. */
  readable: boolean;
}

export interface FsckChunk {
  state: ChunkState;
  length: number;
  wanted: number;
  nodes: readonly string[];
  /** According to the ledger (the log of replica losses and repairs), every replica was found damaged, and no valid one has been found since. */
  damaged?: boolean;
  /** Reports of the servers that were asked. @default none was asked */
  reports?: readonly ReplicaReport[];
}

/**
 * Finds the problems of one chunk. `dead`: nodes whose replicas no longer count. An open chunk's writer manages its replicas, so only problems that
 * affect readers are reported for it, and synced data with too few replicas.
 */
export function findChunkProblems(chunk: FsckChunk, servers: readonly FsckServer[], dead: readonly string[]): Finding[] {
  const { state, length, wanted, reports = [] } = chunk;
  const nodes = [...chunk.nodes].sort();
  const up = nodes.flatMap((node) => servers.find(({ id }) => id === node) ?? []);
  const counted = nodes.filter((node) => !dead.includes(node));
  const found: Finding[] = [];
  if (up.length === 0 && length > 0) found.push({ kind: 'unavailable', detail: describe(nodes, 'it is on', 'no replica is known'), nodes });
  else if (chunk.damaged) found.push({ kind: 'unavailable', detail: 'each of its replicas was found damaged', nodes });
  else if (reports.some(({ problem }) => problem) && !reports.some(({ readable }) => readable))
    found.push({ kind: 'unavailable', detail: 'no chunk server that answered has a complete replica', nodes });
  found.push(...reports.flatMap(({ node, problem }) => (problem ? { ...problem, nodes: [node] } : [])));

  const possible = Math.max(counted.length, servers.filter(({ draining }) => !draining).length);
  const enough = Math.min(wanted, possible);
  if (counted.length < enough && length > 0) {
    const others = servers.filter(({ id, draining }) => !draining && !nodes.includes(id));
    const noSpace = others.length > 0 && others.every(({ freeBytes, chunkRoomBytes = freeBytes }) => (chunkRoomBytes ?? length) < length);
    const detail = `${counted.length} of ${enough} replicas${noSpace ? ', and no other server has enough space' : ''}`;
    found.push({ kind: 'under', detail, nodes });
  }
  if (state === 'open') return found;
  if (up.length > wanted) found.push({ kind: 'over', detail: `${up.length} replicas instead of ${wanted}`, nodes });
  const away = counted.filter((node) => !up.some(({ id }) => id === node));
  if (away.length > 0 && up.length > 0) found.push({ kind: 'away', detail: describe(away, 'waits for', ''), nodes: away });
  const racks = new Set(up.map(({ rack }) => rack));
  const others = servers.some(({ rack, draining }) => !draining && !racks.has(rack));
  if (up.length > 1 && up.length === counted.length && racks.size === 1 && others)
    found.push({ kind: 'crowded', detail: `all replicas are in rack ${[...racks][0]}`, nodes });
  return found;
}

export interface FsckFile {
  state: FileState;
  kind: FileKind;
  size: number;
  /** Total length of its chunks. */
  bytes: number;
  /** All chunks are sealed and cover the file without gaps or overlaps. */
  whole: boolean;
  /** The writer's id; null if unknown. */
  writer: string | null;
  idleMs: number;
}

/** A file without a known writer counts as abandoned after this time. */
const IDLE_MS_MAX = 3600_000;

/** Finds the problems of one file. `writers`: ids of the running clients; undefined if unknown. */
export function findFileProblems(file: FsckFile, writers: ReadonlySet<string> | undefined): Finding[] {
  const found: Finding[] = [];
  const { state, kind, size, bytes, whole, writer, idleMs } = file;
  // Chunks of a random-access file have their full length, and do not exist in holes of the file.
  if (size !== bytes && kind !== 'random')
    found.push({ kind: 'size', detail: `its recorded size is ${size} bytes, its chunks have ${bytes}`, nodes: [] });
  if (state === 'closed' && kind === 'append' && !whole)
    found.push({ kind: 'holes', detail: 'its chunks leave a gap, overlap, or are not sealed', nodes: [] });
  if (state === 'open' && kind === 'append') {
    const isWriterGone = writer !== null && writers !== undefined && !writers.has(writer);
    if (isWriterGone || (writer === null && idleMs > IDLE_MS_MAX))
      found.push({
        kind: 'abandoned',
        detail: writer === null ? 'there were no writes for an hour' : `its writer ${writer} no longer exists`,
        nodes: [],
      });
  }
  return found;
}

function describe(nodes: readonly string[], what: string, none: string): string {
  return nodes.length === 0 ? none : `${what} ${nodes.join(', ')}`;
}
