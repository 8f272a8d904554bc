/**
 * Copies a volume (an instance's persistent directory) to Pangu while it is in use. A copy has a manifest, which lists the files, and a pack: one
 * file with the blocks that no earlier copy has. Nothing reads either until the caller records the copy's name, so a copy appears atomically.
 */
import { createHash } from 'node:crypto';
import { open, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { withPinned } from '../../base/untrusted-files.ts';
import type { PanguClient, PanguFile } from '../../pangu/contract.ts';
import {
  BLOCK_BYTES,
  type Block,
  type CopiedEntry,
  type FoundEntry,
  isSameContent,
  type Manifest,
  NO_COPY,
  packsOf,
  type ReusableBlocks,
  reusableBlocks,
} from '../core/volume-copy.ts';
import { ignoreIfMissing, scanVolume } from './scan-volume.ts';

/** Writes are batched up to this size, so that small files are sent together. */
const SEND_BYTES = 4 * 1024 * 1024;

export interface CopyOptions {
  pangu: PanguClient;
  directory: string;
  /** Pangu directory of the volume's copies. */
  to: string;
  /** Manifest of the previous copy. */
  previous: Manifest;
  /** Name of the new copy, and of its files below `to`. */
  name: string;
  signal: AbortSignal;
}

/** `isNew`: a new copy was written and must be recorded. Errors: those of the disk and of Pangu, StorageFailed, the signal's reason. */
export async function copyVolume(options: CopyOptions): Promise<{ manifest: Manifest; isNew: boolean }> {
  const { pangu, to, previous, name, signal } = options;
  const directory = await realpath(options.directory);
  const beganAtMs = Date.now();
  const known = reusableBlocks(previous);
  const pack = new PackWriter(pangu, `${to}/${name}.pack`, name);
  const entries: CopiedEntry[] = [];
  try {
    for (const found of await scanVolume(directory)) {
      signal.throwIfAborted();
      const entry = await copyEntry(found, { directory, known, pack, signal });
      if (entry) entries.push(entry);
    }
    await pack.close();
  } catch (error) {
    await pack.abort();
    throw error;
  }
  const packs = packsOf(entries, [...previous.packs, { name, bytes: pack.bytes }]);
  const manifest = { beganAtMs, packs, entries };
  const isNew = previous === NO_COPY || pack.bytes > 0 || !isSameContent(manifest, previous);
  if (isNew) await pangu.writeFile(`${to}/${name}.json`, JSON.stringify(manifest), { parents: true });
  return { manifest, isNew };
}

type CopyContext = { directory: string; known: ReusableBlocks; pack: PackWriter; signal: AbortSignal };

async function copyEntry(found: FoundEntry, { directory, known, pack, signal }: CopyContext): Promise<CopiedEntry | undefined> {
  if (found.kind !== 'file') return found;
  const unchanged = known.blocksOf(found);
  if (unchanged) return { ...found, blocks: [...unchanged] };
  const file = await ignoreIfMissing(withPinned(join(directory, found.path), 'file', (path) => open(path, 'r')));
  if (!file) return undefined;
  const blocks: Block[] = [];
  try {
    // Bytes appended since the scan are left for the next copy.
    for (let bytes = 0; ; ) {
      signal.throwIfAborted();
      const length = Math.min(BLOCK_BYTES, found.bytes - bytes);
      const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, bytes);
      if (bytesRead === 0) return { ...found, bytes, blocks };
      const piece = buffer.subarray(0, bytesRead);
      bytes += bytesRead;
      const hash = createHash('sha256').update(piece).digest('base64url');
      blocks.push(known.blockWith(hash) ?? pack.written(hash) ?? (await pack.write(hash, piece)));
    }
  } finally {
    await file.close();
  }
}

class PackWriter {
  readonly #pangu: PanguClient;
  readonly #path: string;
  readonly #name: string;
  readonly #written = new Map<string, Block>();
  #file: PanguFile | undefined;
  #unsent: Buffer[] = [];
  #unsentBytes = 0;
  bytes = 0;

  constructor(pangu: PanguClient, path: string, name: string) {
    this.#pangu = pangu;
    this.#path = path;
    this.#name = name;
  }

  written(hash: string): Block | undefined {
    return this.#written.get(hash);
  }

  async write(hash: string, piece: Buffer): Promise<Block> {
    const block = { hash, pack: this.#name, offset: this.bytes, bytes: piece.length };
    this.#written.set(hash, block);
    this.bytes += piece.length;
    this.#unsent.push(piece);
    this.#unsentBytes += piece.length;
    if (this.#unsentBytes >= SEND_BYTES) await this.#send();
    return block;
  }

  async #send(): Promise<void> {
    this.#file ??= await this.#pangu.open(this.#path, 'w', { parents: true });
    const pieces = this.#unsent;
    this.#unsent = [];
    this.#unsentBytes = 0;
    await this.#file.write(Buffer.concat(pieces));
  }

  async close(): Promise<void> {
    if (this.#unsentBytes > 0) await this.#send();
    await this.#file?.close();
  }

  async abort(): Promise<void> {
    await this.#file?.abort().catch(() => {});
  }
}
