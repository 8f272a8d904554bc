/**
 * Reconstructs files from stray chunk files, which have no row in the database because it is lost or older than the disks. Each chunk file records
 * its length and its origin: the file it belongs to, and its offset there (core/chunk-origin.ts).
 * A writer never sends different bytes for the same offset of a file. So if replicas of a chunk have different lengths, the shorter one is a prefix
 * of the longer one, and a chunk can be cut at any point. A failed write leaves a chunk at the same offset as its replacement: the sealed one is
 * used, otherwise the longest. A chunk ends where the next one begins. A range without a chunk is a gap. The original size of the file is unknown, so
 * it ends with the last chunk found.
 */
import { tryOr } from '../../base/errors.ts';
import { formatPath, NAME_BYTES_MAX, PATH_BYTES_MAX, parsePath } from './path.ts';
import type { FileKind } from './states.ts';

export interface StrayReplica {
  readonly node: string;
  readonly chunk: string;
  readonly capacityBytes: number;
  readonly length: number;
  readonly sealed: boolean;
  readonly changedAtMs: number;
  readonly quarantinedOn?: string | undefined;
  readonly origin?:
    | {
        readonly file: string;
        readonly kind: FileKind;
        readonly path: string;
        readonly isPathCut?: boolean | undefined;
        readonly offset: number;
        readonly madeAtMs: number;
      }
    | undefined;
}

export interface StrayChunk {
  readonly chunk: string;
  readonly offset: number;
  readonly length: number;
  /** The length is final: the chunk is sealed or another follows it. Otherwise a server may have slightly more bytes than its file's header says. */
  readonly isEnded: boolean;
  readonly nodes: readonly string[];
}

export interface StrayFile {
  /** The file's id; absent for a single chunk without an origin. `isPathCut`: `path` is only the end of the path, which did not fit the header. */
  readonly file?: string | undefined;
  readonly path?: string | undefined;
  readonly isPathCut?: boolean | undefined;
  readonly kind: FileKind;
  /** The end of its last chunk. */
  readonly size: number;
  readonly foundBytes: number;
  readonly chunkBytes: number;
  readonly chunks: readonly StrayChunk[];
  readonly madeAtMs: number;
  readonly changedAtMs: number;
  readonly nodes: readonly string[];
  /** The earliest day on which one of its chunks was quarantined, if any was. */
  readonly quarantinedOn?: string | undefined;
}

export interface Gap {
  readonly offset: number;
  readonly length: number;
}

/** Combines all replicas of one file, or of one chunk without an origin. Returns undefined if all are empty. */
export function assembleFile(replicas: readonly StrayReplica[]): StrayFile | undefined {
  const byChunk = new Map<string, StrayReplica[]>();
  for (const replica of replicas) {
    if (replica.length === 0) continue;
    const others = byChunk.get(replica.chunk);
    if (others) others.push(replica);
    else byChunk.set(replica.chunk, [replica]);
  }
  const candidates = [...byChunk.values()].map(toCandidate).sort((a, b) => a.offset - b.offset || compareAtSameOffset(a, b));
  const kept = candidates.filter(({ offset }, i) => candidates[i - 1]?.offset !== offset);
  if (kept.length === 0) return undefined;
  const chunks = kept.map(({ chunk, offset, length, longest, isSealed, replicas }, i): StrayChunk => {
    const follower = kept[i + 1];
    const keptBytes = follower ? Math.min(longest, follower.offset - offset) : length;
    const nodes = replicas.filter((replica) => replica.length >= keptBytes).map(({ node }) => node);
    return { chunk, offset, length: keptBytes, isEnded: isSealed || follower !== undefined, nodes: [...new Set(nodes)].sort() };
  });
  const used = kept.flatMap(({ replicas }) => replicas);
  // The file may have been renamed, so use the path of the chunk that was written last.
  const newest = used.reduce((a, b) => (b.changedAtMs > a.changedAtMs ? b : a));
  const days = used.flatMap(({ quarantinedOn }) => quarantinedOn ?? []).sort();
  return {
    file: newest.origin?.file,
    path: newest.origin?.path,
    isPathCut: newest.origin?.isPathCut,
    kind: newest.origin?.kind ?? 'append',
    size: endOf(chunks),
    foundBytes: chunks.reduce((sum, { length }) => sum + length, 0),
    chunkBytes: Math.max(...used.map(({ capacityBytes }) => capacityBytes)),
    chunks,
    madeAtMs: Math.min(...used.map(({ origin, changedAtMs }) => origin?.madeAtMs ?? changedAtMs)),
    changedAtMs: Math.max(...used.map(({ origin, changedAtMs }) => origin?.madeAtMs ?? changedAtMs)),
    nodes: [...new Set(chunks.flatMap(({ nodes }) => nodes))].sort(),
    quarantinedOn: days[0],
  };
}

interface Candidate {
  chunk: string;
  offset: number;
  /** The sealed length, if it is sealed; otherwise the longest replica. */
  length: number;
  longest: number;
  isSealed: boolean;
  replicas: StrayReplica[];
}

function toCandidate(replicas: StrayReplica[]): Candidate {
  const { chunk, origin } = replicas[0]!;
  const longest = Math.max(...replicas.map(({ length }) => length));
  const sealed = replicas.filter((replica) => replica.sealed).map(({ length }) => length);
  const length = sealed.length > 0 ? mostCommon(sealed) : longest;
  return { chunk, offset: origin?.offset ?? 0, length, longest, isSealed: sealed.length > 0, replicas };
}

function compareAtSameOffset(a: Candidate, b: Candidate): number {
  return Number(b.isSealed) - Number(a.isSealed) || b.longest - a.longest || (a.chunk < b.chunk ? -1 : 1);
}

/** The largest of the most common values. */
function mostCommon(numbers: readonly number[]): number {
  const count = (wanted: number): number => numbers.filter((number) => number === wanted).length;
  return numbers.reduce((a, b) => ((count(b) - count(a) || b - a) > 0 ? b : a));
}

/** The parts of [0, size) that none of `chunks` covers. These must be ordered by offset. `size` defaults to the end of the last chunk. */
export function gapsOf(chunks: readonly Gap[], size = 0): Gap[] {
  let end = 0;
  return [...chunks, { offset: Math.max(size, endOf(chunks)), length: 0 }].flatMap(({ offset, length }) => {
    const gap = { offset: end, length: offset - end };
    end = offset + length;
    return gap.length > 0 ? [gap] : [];
  });
}

export function endOf(chunks: readonly Gap[]): number {
  const last = chunks.at(-1);
  return last ? last.offset + last.length : 0;
}

/** Candidate paths for a restored file, in the order to try them: a path may exist already, or need a directory where there is a file. */
export function restorePaths(
  into: readonly string[],
  { id, path, isPathCut = false, madeAtMs }: { id: string; path?: string | undefined; isPathCut?: boolean | undefined; madeAtMs: number },
): string[][] {
  if (path === undefined) return [[...into, 'chunks', id]];
  const byId = [...into, 'files', id];
  const names = namesIn(path, isPathCut);
  while (names.length > 1 && Buffer.byteLength(formatPath([...into, ...names])) > PATH_BYTES_MAX - NAME_BYTES_MAX) names.shift();
  const name = names.pop();
  if (name === undefined) return [byId];
  const time = new Date(madeAtMs).toISOString().slice(0, 19).replaceAll(':', '-');
  return [name, withSuffix(name, `~${time}`), withSuffix(name, `~${id}`)].map((last) => [...into, ...names, last]).concat([byId]);
}

function namesIn(path: string, isCut: boolean): string[] {
  return tryOr(() => parsePath(isCut ? `/${path.replace(/^\/+/, '')}` : path).names, []);
}

function withSuffix(name: string, suffix: string): string {
  const characters = [...name];
  while (Buffer.byteLength(characters.join('') + suffix) > NAME_BYTES_MAX) characters.pop();
  return characters.join('') + suffix;
}
