/**
 * Reads the files of a table import, from where its last step stopped. A compressed file can only be read from its start, so a frontend caches its
 * reader for the next step. This is only an optimisation: a new or outdated reader skips the records that are already imported.
 */
import { hasCode } from '../../base/errors.ts';
import { type ImportState, type SourceFile, shortened } from '../core/copies/import.ts';
import { formatObjectLocation } from '../core/copies/requests.ts';
import { hasItems, matchesPrefix } from '../core/copies/source-files.ts';
import type { Definition } from '../core/table.ts';
import type { Frontend } from '../frontend.ts';
import { listObjects, type OssClient, ossClientOf, readObject } from '../objects.ts';
import { workFailed } from './copy-step.ts';
import { csvRecords, type FileRecord, jsonRecords } from './read-records.ts';
import { readText, UnreadableFile } from './read-text.ts';

/** Maximum input text per transaction. */
const BYTES_AT_ONCE = 4 * 2 ** 20;
/** How long an unused reader is cached: long enough for every other frontend to run a step in between. */
const CACHE_MS = 60_000;

export class ImportReader {
  readonly #objects: OssClient;
  #listing: { after: string | undefined; files: AsyncIterator<SourceFile> } | undefined;
  #open: { key: string; read: number; records: AsyncIterator<FileRecord> } | undefined;

  constructor(objects: OssClient) {
    this.#objects = objects;
  }

  /** The next file to import, after `file`. Objects written after the request (newer than `found.newestMs`) are ignored. */
  async nextFile({ source, found, file }: ImportState): Promise<SourceFile | undefined> {
    if (!this.#listing || this.#listing.after !== file?.key)
      this.#listing = { after: file?.key, files: listObjects(this.#objects, source, file?.key) };
    for (;;) {
      const { done, value } = await this.#listing.files.next();
      if (done) return undefined;
      this.#listing.after = value.key;
      if (matchesPrefix(source, value.key) && hasItems(value) && value.modifiedAtMs <= found.newestMs) return value;
    }
  }

  /** The next records of the current file, of which `state.records` are already imported. Errors: WorkFailed. */
  async read(table: Definition, state: ImportState, limit: number): Promise<{ records: FileRecord[]; isEnd: boolean }> {
    const { source } = state;
    const [file, start] = [state.file!, state.records!];
    if (this.#open?.key !== file.key || this.#open.read > start) {
      const text = readText(file.key, readObject(this.#objects, source.bucket, file));
      this.#open = { key: file.key, read: 0, records: source.format === 'CSV' ? csvRecords(text, table, source) : jsonRecords(text) };
    }
    const [open, records] = [this.#open, [] as FileRecord[]];
    try {
      for (let bytes = 0; records.length < limit && bytes < BYTES_AT_ONCE; ) {
        const { done, value } = await open.records.next();
        if (done) return { records, isEnd: true };
        if (open.read++ < start) continue;
        records.push(value);
        bytes += 'bytes' in value ? value.bytes : 0;
      }
      return { records, isEnd: false };
    } catch (error) {
      const path = formatObjectLocation({ bucket: source.bucket, prefix: file.key });
      if (hasCode(error, 'NoSuchObject')) throw workFailed(`${path} was replaced or removed during the import`, error);
      throw error instanceof UnreadableFile ? workFailed(shortened(`${path} cannot be imported: ${error.message}`)) : error;
    }
  }
}

const cachedReaders = new WeakMap<Frontend['store'], Map<string, { reader: ImportReader; timer: NodeJS.Timeout }>>();

/** Gives `use` sole use of the task's cached reader. After an error the reader is dropped, because its generators have ended; it needs no closing. */
export async function withReader(frontend: Frontend, task: string, use: (reader: ImportReader) => Promise<void>): Promise<void> {
  if (!cachedReaders.has(frontend.store)) cachedReaders.set(frontend.store, new Map());
  const readers = cachedReaders.get(frontend.store)!;
  const take = (): ImportReader | undefined => {
    const { reader, timer } = readers.get(task) ?? {};
    clearTimeout(timer);
    readers.delete(task);
    return reader;
  };
  const reader = take() ?? new ImportReader(ossClientOf(frontend));
  await use(reader);
  take();
  readers.set(task, { reader, timer: setTimeout(take, CACHE_MS).unref() });
}
