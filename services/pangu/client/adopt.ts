/**
 * Recovers ("adopts") lost files, also called stray files: their chunks are on disk, but have no rows in the database. No data is copied. Chunk
 * servers list such chunks page by page. The chunks are sorted by file and combined into files, which are then sorted by path, so only one file's
 * chunks are in memory at a time. To restore a file, a master seals each chunk and verifies its replicas (`secureChunk`), at the known length if that
 * is final (`isEnded`), and then creates the rows. A restored file is not found again, so an interrupted run can simply be repeated.
 */
import { hasCode, messageOf } from '../../base/errors.ts';
import { inParallel } from '../../base/in-parallel.ts';
import type { KuafuClient } from '../../kuafu/contract.ts';
import { REPLICAS_DEFAULT } from '../contract.ts';
import { assembleFile, type Gap, gapsOf, type StrayFile, type StrayReplica } from '../core/adoption.ts';
import { HEADERS_MAX } from '../header-contract.ts';
import { connectMasters, type Masters } from './masters.ts';
import { SortedRuns } from './sorted-runs.ts';

const PAGE_SIZE = HEADERS_MAX;
/** Timeout for sealing and verifying a chunk: enough to read 64 MiB from busy disks, on one node after the other. */
const SEAL_TIMEOUT_MS = 5 * 60_000;
const NODES_AT_ONCE = 8;
const FILES_AT_ONCE = 8;
/** Errors that end the whole run, because every other file would get them too. */
const FATAL_CODES = ['EDQUOT', 'Unavailable', 'DeadlineExceeded', 'PermissionDenied'];

export interface Skipped {
  node: string;
  /** Absent: the whole node was skipped. */
  chunk?: string;
  reason: string;
}

export interface LostFilesOptions {
  /** Selects the files to yield. @default all */
  isWanted?: (file: StrayFile) => boolean;
  onSkipped?: (skipped: Skipped) => void;
  /** Called with the number of chunk files found so far. */
  onProgress?: (chunkFiles: number) => void;
}

/** Yields lost files ordered by path, the newest first among equal paths. Chunks whose header names no file come last. */
export async function* findLostFiles(kuafu: KuafuClient, cluster: string, options: LostFilesOptions = {}): AsyncIterable<StrayFile> {
  const replicas = new SortedRuns<StrayReplica>();
  const files = new SortedRuns<StrayFile>();
  try {
    await collectReplicas(connectMasters(kuafu, cluster), replicas, options);
    let group: StrayReplica[] = [];
    const assemble = async (): Promise<void> => {
      const file = assembleFile(group);
      if (file && (options.isWanted?.(file) ?? true)) await files.add(sortKeyOf(file), file);
    };
    let last: string | undefined;
    for await (const { key, value } of replicas.read()) {
      if (key !== last) await assemble();
      if (key !== last) group = [];
      group.push(value);
      last = key;
    }
    await assemble();
    for await (const { value } of files.read()) yield value;
  } finally {
    await Promise.all([replicas.close(), files.close()]);
  }
}

async function collectReplicas(masters: Masters, into: SortedRuns<StrayReplica>, options: LostFilesOptions): Promise<void> {
  const { onSkipped, onProgress } = options;
  const { servers } = await masters.servers({});
  let count = 0;
  const collect = async ({ node, up }: { node: string; up: boolean }): Promise<void> => {
    try {
      if (!up) throw new Error('its chunk server is down');
      for (let after: string | undefined, more = true; more; more = after !== undefined) {
        const { chunks, unreadable, next } = await masters.unknownChunks({ node, after, limit: PAGE_SIZE });
        for (const chunk of chunks) await into.add(chunk.origin?.file ?? `/${chunk.chunk}`, { node, ...chunk });
        for (const { chunk, reason } of unreadable) onSkipped?.({ node, chunk, reason });
        after = next;
        count += chunks.length;
        onProgress?.(count);
      }
    } catch (error) {
      onSkipped?.({ node, reason: messageOf(error) });
    }
  };
  await inParallel(servers, NODES_AT_ONCE, collect);
}

const TIME_MAX = 10 ** 15;

function sortKeyOf({ path, madeAtMs, chunks }: StrayFile): string {
  return path === undefined ? `1${chunks[0]!.chunk}` : `0${path}\0${String(TIME_MAX - madeAtMs).padStart(16, '0')}`;
}

export interface AdoptOptions {
  into: string;
  /** Restores files with missing parts too. @default false */
  partial?: boolean;
  /** @default REPLICAS_DEFAULT */
  replicas?: number;
}

/** Without a `path` the file was not restored, because of `missing` or `error`. */
export interface AdoptOutcome {
  path?: string;
  /** Ranges without a valid replica. */
  missing: Gap[];
  error?: unknown;
}

/**
 * Restores everything that `findLostFiles` finds, several files in parallel. `onResult` is called for each file, with the error if there was one.
 * EDQUOT, or a cluster that does not answer, ends the run.
 */
export async function adoptLostFiles(
  kuafu: KuafuClient,
  cluster: string,
  options: AdoptOptions & LostFilesOptions,
  onResult: (file: StrayFile, outcome: AdoptOutcome) => void | Promise<void>,
): Promise<void> {
  /** Running restores, by path. Files with the same path run in order, so that the first one gets the path. */
  const running = new Map<string, Promise<void>>();
  let failure: { error: unknown } | undefined;
  for await (const file of findLostFiles(kuafu, cluster, options)) {
    const path = file.path ?? file.chunks[0]!.chunk;
    await running.get(path);
    while (running.size >= FILES_AT_ONCE) await Promise.race(running.values());
    if (failure) break;
    const adopting = adoptLostFile(kuafu, cluster, file, options)
      .then(
        (adopted) => onResult(file, adopted),
        (error) => {
          if (hasCode(error, ...FATAL_CODES)) failure ??= { error };
          else return onResult(file, { missing: [], error });
        },
      )
      .finally(() => running.delete(path));
    running.set(path, adopting);
  }
  await Promise.all(running.values());
  if (failure) throw failure.error;
}

/** Restores one lost file. Errors: those of `adoptFile` (adopt-contract.ts). */
export async function adoptLostFile(kuafu: KuafuClient, cluster: string, lost: StrayFile, options: AdoptOptions): Promise<AdoptOutcome> {
  const { into, partial = false, replicas = REPLICAS_DEFAULT } = options;
  const masters = connectMasters(kuafu, cluster);
  const missing = gapsOf(lost.chunks);
  const chunks: { chunk: string; offset: number; length: number; nodes: string[] }[] = [];
  for (const { chunk, offset, length, isEnded, nodes } of lost.chunks) {
    if (missing.length > 0 && !partial) return { missing };
    const request = { chunk, nodes: [...nodes], ...(isEnded ? { length } : {}) };
    const { damaged, ...secured } = await masters.secureChunk(request, { timeoutMs: SEAL_TIMEOUT_MS });
    if (damaged || secured.nodes.length === 0) missing.push({ offset, length });
    if (secured.nodes.length > 0) chunks.push({ chunk, offset, ...secured });
  }
  if (chunks.length === 0 || (missing.length > 0 && !partial)) return { missing };
  const { file, path, isPathCut, kind, chunkBytes, size, madeAtMs, changedAtMs } = lost;
  const adopted = await masters.adoptFile({
    ...{ into, file, path, isPathCut, kind, chunkBytes, size, replicas, chunks, partial },
    createdAtMs: Math.round(madeAtMs),
    modifiedAtMs: Math.round(changedAtMs),
  });
  return { path: adopted.path, missing: missing.sort((a, b) => a.offset - b.offset) };
}
