/** Reads and writes long lists in a backup store, such as the index of saved chunks: one line of JSON per entry, compressed with gzip. */
import { pipeline, Readable } from 'node:stream';
import { createGunzip, createGzip } from 'node:zlib';
import type { BackupStore } from './contract.ts';
import type { StoredFile } from './core/manifest.ts';
import { readStored, storeFile } from './stored-files.ts';

/** An entry of a chunk index. `object` names the stored file with the chunk's bytes. The other fields are defined by Pangu. */
export interface IndexEntry {
  object: string;
}

const BATCH = 1_000;

export async function storeLines(
  store: BackupStore,
  name: string,
  entries: AsyncIterable<unknown> | Iterable<unknown>,
): Promise<StoredFile> {
  async function* text(): AsyncIterable<Uint8Array> {
    let lines: string[] = [];
    for await (const entry of entries) {
      lines.push(`${JSON.stringify(entry)}\n`);
      if (lines.length < BATCH) continue;
      yield Buffer.from(lines.join(''));
      lines = [];
    }
    yield Buffer.from(lines.join(''));
  }
  return await storeFile(store, name, gzipped(text()));
}

/** Errors: Damaged, which may be detected only after the last entry was yielded. */
export async function* readLines<T>(store: BackupStore, file: StoredFile): AsyncGenerator<T> {
  let rest = '';
  const decoder = new TextDecoder();
  for await (const piece of gunzipped(readStored(store, file))) {
    const lines = (rest + decoder.decode(piece, { stream: true })).split('\n');
    rest = lines.pop()!;
    for (const line of lines) yield JSON.parse(line) as T;
  }
}

export const readIndex = (store: BackupStore, file: StoredFile): AsyncGenerator<IndexEntry> => readLines<IndexEntry>(store, file);

/** The fastest level reduces text to a fifth of its size. Higher levels cost more time than the smaller size saves. */
const GZIP_LEVEL = 1;

/** If the source fails, the result fails with the same error. */
export function gzipped(content: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  return pipeline(Readable.from(content, { objectMode: false }), createGzip({ level: GZIP_LEVEL }), () => {});
}

export function gunzipped(content: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  return pipeline(Readable.from(content, { objectMode: false }), createGunzip(), () => {});
}
