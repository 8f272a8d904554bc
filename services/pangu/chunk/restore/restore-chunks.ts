import { asCompleted } from '../../../base/as-completed.ts';
import { messageOf } from '../../../base/errors.ts';
import { type Logger, silentLogger } from '../../../base/log.ts';
import { TRANSFER_BYTES_MAX } from '../../chunk-contract.ts';
import { type ObjectStore, readChunkObject, type StoredChunk } from '../../client/chunk-object.ts';
import { PanguError } from '../../contract.ts';
import { crcsOf } from '../../core/blocks.ts';
import type { ChunkOrigin } from '../../core/chunk-origin.ts';
import { crc } from '../../crc.ts';
import type { ChunkFile } from '../chunk-file.ts';
import type { DiskConfig } from '../disks/find-disks.ts';
import { closeNodeStores, type NodeStores, openNodeStores } from './node-stores.ts';
import { putRandom } from './put-random.ts';

export interface PutChunksOptions {
  cluster: string;
  /** The nodes on this host, each with the `dataDir` and `disks` of its chunk server. The servers must not be running. */
  nodes: readonly Omit<DiskConfig, 'cluster'>[];
  store: ObjectStore;
  chunks: AsyncIterable<ChunkToRestore> | Iterable<ChunkToRestore>;
  signal?: AbortSignal;
  /** Number of chunks in parallel. @default 8 */
  parallel?: number;
  log?: Logger;
}

export interface ChunkToRestore {
  stored: StoredChunk;
  /** Nodes that should have the chunk; those that are not in `PutChunksOptions.nodes` are ignored. */
  nodes: readonly string[];
  /** Written to the header of the chunk file. */
  origin?: ChunkOrigin;
}

/** `there`: the chunk already existed on the disks. `failed`: the backup's data is damaged; see `reason`. */
export interface PutOutcome {
  outcome: 'written' | 'there' | 'failed';
  chunk: string;
  reason?: string;
}

const PARALLEL_DEFAULT = 8;

/**
 * Writes chunks of a backup to the disks of stopped chunk servers, as the servers would: verified, sealed and synced. Existing chunks are verified
 * and kept, so an interrupted run can be repeated. The run continues after a damaged backup object, but not after a disk error.
 */
export async function* restoreChunks(options: PutChunksOptions): AsyncGenerator<PutOutcome> {
  const { cluster, store, chunks, parallel: width = PARALLEL_DEFAULT, log = silentLogger } = options;
  const stopController = new AbortController();
  const signal = options.signal ? AbortSignal.any([options.signal, stopController.signal]) : stopController.signal;
  const opened = new Map<string, NodeStores>();

  const put = async ({ stored, nodes, origin }: ChunkToRestore): Promise<PutOutcome> => {
    const { chunk, kind } = stored;
    const localStores = nodes.flatMap((node) => opened.get(node) ?? []);
    const content = () => inPieces(readChunkObject(store, stored), signal);
    try {
      const isWritten =
        kind === 'random' ? await putRandom(localStores, stored, content) : await putSealed(localStores, { ...stored, origin }, content);
      return { outcome: isWritten ? 'written' : 'there', chunk };
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof PanguError)) throw error;
      return { outcome: 'failed', chunk, reason: messageOf(error) };
    }
  };
  try {
    for (const node of options.nodes) opened.set(node.node, await openNodeStores({ ...node, cluster, log }));
    yield* asCompleted(chunks, { width, ending: stopController }, put);
  } finally {
    for (const stores of opened.values()) await closeNodeStores(stores);
  }
}

/** Splits the content into pieces of 1 MiB, as chunk servers receive them. */
async function* inPieces(content: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  let piece = Buffer.allocUnsafe(TRANSFER_BYTES_MAX);
  let filled = 0;
  for await (const bytes of content) {
    signal.throwIfAborted();
    for (let at = 0; at < bytes.length; ) {
      const taken = Math.min(bytes.length - at, piece.length - filled);
      piece.set(bytes.subarray(at, at + taken), filled);
      at += taken;
      filled += taken;
      if (filled < piece.length) continue;
      yield piece;
      piece = Buffer.allocUnsafe(TRANSFER_BYTES_MAX);
      filled = 0;
    }
  }
  if (filled > 0) yield piece.subarray(0, filled);
}

/** Writes a chunk of an `append` or `log` file, sealed and synced, to nodes that do not have it. @returns whether anything was written */
async function putSealed(
  nodes: readonly NodeStores[],
  { chunk, length, capacityBytes, origin }: StoredChunk & { origin: ChunkOrigin | undefined },
  content: () => AsyncIterable<Uint8Array>,
): Promise<boolean> {
  const lacking: NodeStores[] = [];
  for (const node of nodes) if (!(await isIntact(node, chunk, length))) lacking.push(node);
  if (lacking.length === 0) return false;

  const writeAll = async (files: readonly ChunkFile[]): Promise<void> => {
    for (const file of files) file.origin = origin;
    let offset = 0;
    for await (const piece of content()) {
      const crcs = crcsOf(piece, offset, crc);
      await Promise.all(files.map((file) => file.append(offset, piece, crcs, 'none', true)));
      offset += piece.length;
    }
    await Promise.all(files.map((file) => file.seal(length, true)));
  };
  /** Recursively opens the chunk's file on every node, then writes to all of them, so that the content is read only once. */
  const openNext = ([node, ...left]: readonly NodeStores[], files: readonly ChunkFile[]): Promise<void> =>
    node ? node.chunks.useForCopy(chunk, capacityBytes, (file) => openNext(left, [...files, file])) : writeAll(files);
  try {
    for (const { chunks } of lacking) {
      // Delete what an interrupted run left.
      await chunks.delete(chunk);
      await chunks.disks.measure();
    }
    await openNext(lacking, []);
  } catch (error) {
    for (const { chunks } of lacking) await chunks.delete(chunk).catch(() => {}); // report the first error
    throw error;
  }
  return true;
}

function isIntact({ chunks }: NodeStores, chunk: string, length: number): Promise<boolean> {
  const checking = chunks.use(chunk, async (file) => {
    if (!file.sealed || file.length !== length) return false;
    await file.verify(length);
    return true;
  });
  return checking.catch(() => false);
}
