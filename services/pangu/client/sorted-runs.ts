import { type FileHandle, mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

/** Maximum number of entries in memory; each has a few hundred bytes. */
const ENTRIES_MAX = 20_000;

interface Entry<T> {
  key: string;
  value: T;
}

/**
 * External merge sort: entries that exceed the memory limit are spilled to files as sorted runs, which are merged on reading. The files are deleted
 * right after they are opened, so nothing remains if this process fails.
 */
export class SortedRuns<T> {
  readonly #entriesMax: number;
  #entries: Entry<T>[] = [];
  readonly #runs: FileHandle[] = [];

  constructor(entriesMax = ENTRIES_MAX) {
    this.#entriesMax = entriesMax;
  }

  /** `value` must be serialisable as JSON. */
  async add(key: string, value: T): Promise<void> {
    this.#entries.push({ key, value });
    if (this.#entries.length >= this.#entriesMax) await this.#spill();
  }

  /** Returns all entries ordered by key. Call it once. */
  async *read(): AsyncIterable<Entry<T>> {
    const heads: { entry: Entry<T>; rest: AsyncIterator<Entry<T>> }[] = [];
    for (const run of [...this.#runs.map(entriesOf<T>), inMemory(sorted(this.#entries))]) {
      const first = await run.next();
      if (!first.done) heads.push({ entry: first.value, rest: run });
    }
    while (heads.length > 0) {
      const head = heads.reduce((a, b) => (b.entry.key < a.entry.key ? b : a));
      yield head.entry;
      const next = await head.rest.next();
      if (next.done) heads.splice(heads.indexOf(head), 1);
      else head.entry = next.value;
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#runs.map((run) => run.close().catch(() => {})));
  }

  async #spill(): Promise<void> {
    // Swap the list out first, because more entries may be added while this one is written.
    const entries = this.#entries;
    this.#entries = [];
    const directory = await mkdtemp(join(tmpdir(), 'feitian-sort-'));
    try {
      const run = await open(join(directory, 'run'), 'wx+', 0o600);
      this.#runs.push(run);
      await run.writeFile(
        sorted(entries)
          .map((entry) => `${lineOf(entry)}\n`)
          .join(''),
      );
    } finally {
      await rm(directory, { recursive: true });
    }
  }
}

function sorted<T>(entries: Entry<T>[]): Entry<T>[] {
  return entries.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
}

/** JSON does not escape U+2028 and U+2029, but `readline` would take them for line ends. */
function lineOf(entry: unknown): string {
  return JSON.stringify(entry).replaceAll('\u2028', '\\u2028').replaceAll('\u2029', '\\u2029');
}

async function* inMemory<T>(entries: Entry<T>[]): AsyncGenerator<Entry<T>> {
  yield* entries;
}

async function* entriesOf<T>(run: FileHandle): AsyncGenerator<Entry<T>> {
  const lines = createInterface({ input: run.createReadStream({ start: 0, autoClose: false }), crlfDelay: Number.POSITIVE_INFINITY });
  for await (const line of lines) yield JSON.parse(line);
}
