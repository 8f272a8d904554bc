/** Files of a backup set. Each is stored with its length and SHA-256, which are checked when it is read. */
import { createHash } from 'node:crypto';
import type { BackupStore } from './contract.ts';
import type { StoredFile } from './core/manifest.ts';
import { BackupError } from './errors.ts';

export async function storeFile(store: BackupStore, name: string, content: AsyncIterable<Uint8Array>): Promise<StoredFile> {
  const hash = createHash('sha256');
  let bytes = 0;
  async function* counted(): AsyncIterable<Uint8Array> {
    for await (const piece of content) {
      hash.update(piece);
      bytes += piece.length;
      yield piece;
    }
  }
  await store.put(name, counted());
  return { name, bytes, sha256: hash.digest('hex') };
}

/** Reads a stored file. Errors: NotStored; Damaged, which may be thrown only after the last block. */
export async function* readStored(store: BackupStore, { name, bytes, sha256 }: StoredFile): AsyncIterable<Uint8Array> {
  const hash = createHash('sha256');
  let read = 0;
  for await (const piece of store.get(name)) {
    hash.update(piece);
    read += piece.length;
    yield piece;
  }
  if (read !== bytes) throw new BackupError('Damaged', `${name} has ${read} bytes instead of ${bytes}`);
  if (hash.digest('hex') !== sha256) throw new BackupError('Damaged', `${name} is damaged: its SHA-256 differs`);
}
