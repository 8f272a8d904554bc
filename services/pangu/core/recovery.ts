/**
 * Determines the end of a file whose writer has failed: which chunks belong to the file, how long each is, and which replicas are valid. The caller
 * has already sealed the chunks on every replica that answered.
 *
 * Everything that was reported to the writer as safe (`sync`, `flush`) was first recorded by a master, so replicas shorter than the recorded length
 * are invalid. A writer never sends different bytes for the same offset, so if replicas differ, the shorter one is a prefix of the longer one. Every
 * acknowledged byte of a chunk is on all replicas that the writer has not dropped, so the shortest of these is long enough. A replica whose server
 * was restarted may lack bytes that were not synced, so it only counts if there is no other.
 *
 * Bytes that were not acknowledged yet are kept if they follow without a gap, like a file system that keeps what a killed program has written.
 */
import type { ChunkState } from './states.ts';

export interface FoundChunk {
  readonly chunk: string;
  /** Offset in the file. */
  readonly offset: number;
  readonly state: ChunkState;
  /** The recorded length: at least this much was acknowledged. */
  readonly length: number;
  /** The replicas of an open chunk that answered, with their lengths. `certain`: its server was not restarted, so it has lost nothing. */
  readonly replicas: readonly { readonly node: string; readonly length: number; readonly certain?: boolean | undefined }[];
}

export interface RecoveredChunk {
  readonly chunk: string;
  readonly offset: number;
  readonly length: number;
  /** Replicas with this length. Undefined for a chunk that was already sealed: its replicas do not change. */
  readonly nodes: readonly string[] | undefined;
}

/** `missing`: acknowledged bytes are on no replica that answered. */
export type Recovery = { kind: 'ends'; keep: RecoveredChunk[]; drop: string[] } | { kind: 'missing'; chunk: string };

/** Decides which chunks to keep, and their lengths. `chunks`: ordered by offset. */
export function planRecovery(chunks: readonly FoundChunk[]): Recovery {
  const keep: RecoveredChunk[] = [];
  let end = 0;
  for (const { offset, chunk, state, length, replicas } of chunks) {
    if (keep.at(-1)?.offset === offset) continue;
    const atSameOffset = chunks.filter((other) => other.offset === offset);
    if (state === 'sealed') {
      if (offset !== end) return { kind: 'missing', chunk };
      keep.push({ chunk, offset, length, nodes: undefined });
      end = offset + length;
      continue;
    }
    // If several chunks have the same offset, the one with a recorded length counts, or else the longest, because all have the same bytes.
    if (
      length === 0 &&
      atSameOffset.some((other) => other.state === 'sealed' || other.length > 0 || longest(other) > longest({ replicas }))
    )
      continue;
    const nextChunk = chunks.find((later) => later.offset > offset && (later.state === 'sealed' || longest(later) > 0));
    // A later chunk that starts within this one's range was allocated for the bytes that this one could not take.
    const lengthMax = nextChunk ? nextChunk.offset - offset : Number.POSITIVE_INFINITY;
    const atLeast = (bytes: number) => replicas.filter((replica) => replica.length > 0 && replica.length >= bytes);
    const whole = nextChunk ? atLeast(Math.max(length, lengthMax)) : [];
    const counted = whole.length > 0 ? whole : atLeast(length);
    if (counted.length === 0 || offset !== end) {
      if (length > 0) return { kind: 'missing', chunk };
      continue;
    }
    const shortest = Math.min(lengthMax, commonLength(counted));
    keep.push({ chunk, offset, length: shortest, nodes: counted.filter((replica) => replica.length >= shortest).map(({ node }) => node) });
    end = offset + shortest;
  }
  const kept = new Set(keep.map(({ chunk }) => chunk));
  return { kind: 'ends', keep, drop: chunks.filter(({ chunk }) => !kept.has(chunk)).map(({ chunk }) => chunk) };
}

/**
 * Like `planRecovery`, for when all servers that could have the bytes have answered, so waiting would not help. Chunks with missing bytes are `lost`.
 * They remain part of the file, which keeps the length reported to its writer; reading them fails.
 */
export function planWithLosses(chunks: readonly FoundChunk[]): { plan: Recovery; lost: string[] } {
  const lost: string[] = [];
  for (;;) {
    const plan = planRecovery(chunks.map((chunk) => (lost.includes(chunk.chunk) ? { ...chunk, state: 'sealed' } : chunk)));
    if (plan.kind === 'ends' || lost.includes(plan.chunk)) return { plan, lost };
    lost.push(plan.chunk);
  }
}

/**
 * Whether recovery must wait: a chunk has fewer than `minReplicas` while unresponsive (`silent`) servers may come back. Once those count as dead, the
 * file is closed anyway, because only a closed file gets new replicas. This holds for random-access files too.
 */
export function mustAwaitServers(chunk: {
  count: number;
  minReplicas: number;
  silent: readonly string[];
  dead: readonly string[];
}): boolean {
  return chunk.count < chunk.minReplicas && chunk.silent.some((node) => !chunk.dead.includes(node));
}

/** The length that all replicas have. Replicas of restarted servers only count if there is no other. */
export function commonLength(replicas: readonly { readonly length: number; readonly certain?: boolean | undefined }[]): number {
  const certain = replicas.filter((replica) => replica.certain);
  return Math.min(...(certain.length > 0 ? certain : replicas).map(({ length }) => length));
}

function longest({ replicas }: Pick<FoundChunk, 'replicas'>): number {
  return Math.max(0, ...replicas.map(({ length }) => length));
}
