/**
 * The read side of a shuffle: fetches this instance's run (its share of the records, sorted by key) from the output of every upstream instance, and
 * merges the runs. All are fetched first, into memory up to `memoryBytes` and then onto the local disk. So the program never waits for the network
 * between two values, and lost inputs are found before it starts.
 */

import type { Cursor } from '../../../datasets/core/cursor.ts';
import { allocate, borrow, giveBack } from '../../../datasets/core/memory.ts';
import type { PanguClient, PanguFile } from '../../../pangu/contract.ts';
import { attemptPath, type ShuffleSource, type TaskInput } from '../../contract.ts';
import { chooseBounds, type KeyRange, rangeOf } from '../../core/records/key-ranges.ts';
import { mergeCursors } from '../../core/records/merge.ts';
import { downsample } from '../../core/records/sampled-file.ts';
import { RunCursor } from '../../core/records/sorted-run.ts';
import { winningAttempt } from '../../core/task-master/winners.ts';
import { readSizePerRun, ScratchFile } from '../local-runs.ts';
import { agreeOnRanges } from './agree-on-ranges.ts';
import { type ByteRange, findPartition, findRange, readExactly, readSamples } from './find-run.ts';
import { readSources, type Source } from './read-sources.ts';

/** Timeout for one read. The retry may find another replica. */
const READ_TIMEOUT_MS = 1_500;
const FETCH_BYTES = 1 << 20;
/** Number of key samples that an instance holds in memory to choose the key ranges of a range shuffle, with at least one per source. */
const SAMPLES_MAX = 200_000;

type ShuffleInput = Extract<TaskInput, { kind: 'shuffle' }>;

export interface FetchedInput {
  cursor: Cursor;
  close(): void;
}

interface RunStorageOptions {
  memoryBytes: number;
  scratch: string;
  /** Use pooled buffers. Not for modules, which may keep references to the values that they get. */
  reuseMemory: boolean;
}

interface Fetched extends ByteRange {
  in: 'memory' | 'file';
}

export async function fetchShuffleInput(
  pangu: PanguClient,
  input: ShuffleInput,
  instance: number,
  options: RunStorageOptions,
): Promise<FetchedInput> {
  const range = await findKeyRange(pangu, input, instance);
  const find = (file: PanguFile, by: ShuffleSource['by']): Promise<ByteRange> =>
    by === 'range' ? findRange(pangu, file, range) : findPartition(pangu, file, by === undefined || by === 'hash' ? instance : 0);
  const sources = input.from.flatMap((source) => listSources(source, instance));
  const storage = new RunStorage(options);
  try {
    const runs = await readSources(sources, ({ path, by }, answered) =>
      withFile(pangu, path, async (file) => {
        const byteRange = await find(file, by);
        answered();
        return fetchRun(file, byteRange, storage);
      }),
    );
    const readBytes = readSizePerRun(runs.length, options.memoryBytes);
    const cursors = runs.map(({ in: where, offset, length }) =>
      where === 'memory'
        ? new RunCursor(storage.memory, undefined, offset, offset + length)
        : storage.file.cursor(offset, length, readBytes),
    );
    return { cursor: mergeCursors(cursors), close: () => storage.close() };
  } catch (error) {
    storage.close();
    throw error;
  }
}

/** Lists the source instances whose output the instance `reader` reads. */
export function listSources({ task, directory, winners, by }: ShuffleSource, reader: number): (Source & Pick<ShuffleSource, 'by'>)[] {
  const instances = by === 'one-to-one' ? [reader] : Array.from({ length: winners.instances }, (_, instance) => instance);
  return instances.map((instance) => ({
    task,
    instance,
    path: attemptPath(directory, instance, winningAttempt(winners, instance)),
    ...(by ? { by } : {}),
  }));
}

async function findKeyRange(pangu: PanguClient, { from, ranges }: ShuffleInput, instance: number): Promise<KeyRange> {
  if (!ranges || ranges.count === 1) return {};
  const bounds = await agreeOnRanges(pangu, ranges.directory, async () => {
    const sources = from.filter(({ by }) => by === 'range').flatMap((source) => listSources(source, instance));
    const samplesEach = Math.ceil(SAMPLES_MAX / sources.length);
    const runs = await readSources(sources, async ({ path }, answered) => {
      const run = await withFile(pangu, path, (file) => readSamples(pangu, file));
      answered();
      return downsample(run, samplesEach);
    });
    return chooseBounds(runs, ranges.count);
  });
  return rangeOf(bounds, instance);
}

export async function withFile<T>(pangu: PanguClient, path: string, use: (file: PanguFile) => Promise<T>): Promise<T> {
  const file = await pangu.open(path, 'r', { patienceMs: READ_TIMEOUT_MS });
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

async function fetchRun(file: PanguFile, { offset, length }: ByteRange, storage: RunStorage): Promise<Fetched> {
  if (length === 0) return { in: 'memory', offset: 0, length };
  const inMemory = storage.takeMemory(length);
  if (inMemory !== undefined) {
    storage.memory.set(await readExactly(file, offset, length), inMemory);
    return { in: 'memory', offset: inMemory, length };
  }
  const inFile = storage.takeFile(length);
  for (let done = 0; done < length; done += FETCH_BYTES) {
    const bytes = await readExactly(file, offset + done, Math.min(FETCH_BYTES, length - done));
    storage.file.write(bytes, inFile + done);
  }
  return { in: 'file', offset: inFile, length };
}

/** Storage for fetched runs: memory up to `memoryBytes`, then one local file. Space reserved for a failed read stays unused. */
class RunStorage {
  readonly #options: RunStorageOptions;
  #memory: Uint8Array | undefined;
  #memoryUsed = 0;
  #file: ScratchFile | undefined;
  #fileUsed = 0;

  constructor(options: RunStorageOptions) {
    this.#options = options;
  }

  /** One buffer for all runs, because copying is faster when many records share a buffer. The OS commits only the pages in use. */
  get memory(): Uint8Array {
    const { memoryBytes, reuseMemory } = this.#options;
    this.#memory ??= (reuseMemory ? borrow : allocate)(Math.floor(memoryBytes));
    return this.#memory;
  }

  get file(): ScratchFile {
    this.#file ??= new ScratchFile(this.#options.scratch);
    return this.#file;
  }

  takeMemory(bytes: number): number | undefined {
    if (this.#memoryUsed + bytes > this.memory.length) return undefined;
    const offset = this.#memoryUsed;
    this.#memoryUsed += bytes;
    return offset;
  }

  takeFile(bytes: number): number {
    const offset = this.#fileUsed;
    this.#fileUsed += bytes;
    return offset;
  }

  close(): void {
    if (this.#memory && this.#options.reuseMemory) giveBack(this.#memory);
    this.#memory = undefined;
    this.#file?.close();
  }
}
