/** An attempt's view of its instance's journal: the calls that have a result, and those that have failed. */

import { isDeepStrictEqual } from 'node:util';
import { inParallel } from '../../base/in-parallel.ts';
import type { FileRows, SavedCall, SavedWork } from '../files-contract.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { type FailedCall, type JournalIndex, listJournal, readJournalIndex, writeJournalFile } from './journal-file.ts';

const READS_AT_ONCE = 16;

export class Journal {
  /** Whether this attempt has saved a result. */
  hasSavedCalls = false;
  readonly #services: RunnerServices;
  readonly #directory: string;
  readonly #saved: SavedWork;
  readonly #calls = new Map<string, SavedCall>();
  readonly #failures = new Map<string, FailedCall>();
  readonly #rejectedBefore = new Set<number>();
  readonly #unsaved: JournalIndex = { calls: [], failures: [] };

  constructor({ saved, instance }: AttemptAssignment, services: RunnerServices) {
    this.#services = services;
    this.#saved = saved!;
    this.#directory = `${saved!.directory}/${instance}`;
  }

  /** Reads what is known of the rows `[from, to)`. @returns whether an attempt has saved results for them */
  async load(from: number, to: number, fileRows: FileRows | undefined): Promise<boolean> {
    const paths = this.#saved.mayExist ? await listJournal(await this.#services.pangu(), this.#directory, from, to) : [];
    await inParallel(paths, READS_AT_ONCE, async (path) => {
      const { calls, failures } = await readJournalIndex(await this.#services.pangu(), path);
      // A retry may have arranged the files in other batches.
      for (const call of calls) if (isDeepStrictEqual(call.inputs, inputsOf(fileRows, call))) this.#calls.set(keyOf(call), call);
      for (const failure of failures) {
        const isTriedAgain = failure.to - failure.from === 1 && failure.runStartMs !== this.#saved.runStartMs;
        if (isTriedAgain) this.#rejectedBefore.add(failure.from);
        if (!isTriedAgain && failure.count > (this.failureOf(failure)?.count ?? 0)) this.#failures.set(keyOf(failure), failure);
      }
    });
    const hasResults = this.#calls.size > 0;
    for (const call of fileRows?.kept ?? []) this.#calls.set(keyOf(call), { ...call, inputs: inputsOf(fileRows, call) });
    return hasResults;
  }

  callOf(rows: RowRange): SavedCall | undefined {
    return this.#calls.get(keyOf(rows));
  }

  failureOf(rows: RowRange): FailedCall | undefined {
    return this.#failures.get(keyOf(rows));
  }

  /** Whether the row has failed alone in an earlier run. */
  wasRejected(row: number): boolean {
    return this.#rejectedBefore.has(row);
  }

  addCall(call: SavedCall): void {
    this.#calls.set(keyOf(call), call);
    this.#unsaved.calls.push(call);
  }

  addFailure(rows: RowRange, error: string, times = 1): void {
    const failure = { ...rows, error, count: (this.failureOf(rows)?.count ?? 0) + times, runStartMs: this.#saved.runStartMs };
    this.#failures.set(keyOf(rows), failure);
    this.#unsaved.failures.push(failure);
  }

  forgetUnsavedCalls(): void {
    this.#unsaved.calls = [];
  }

  /** Saves what was added so far, once `uploaded` shows that its output files are in Pangu. */
  async save(uploaded: Promise<unknown>): Promise<void> {
    const index = { calls: this.#unsaved.calls.splice(0), failures: this.#unsaved.failures.splice(0) };
    await uploaded;
    if (this.#saved.isKept && index.calls.length > 0) await this.#services.control?.ask('reads');
    await writeJournalFile(await this.#services.pangu(), this.#directory, index);
    this.hasSavedCalls ||= index.calls.length > 0;
  }
}

export type RowRange = Pick<SavedCall, 'from' | 'to'>;

const keyOf = ({ from, to }: RowRange): string => `${from}-${to}`;

export const inputsOf = (fileRows: FileRows | undefined, { from, to }: RowRange): SavedCall['inputs'] =>
  fileRows?.files.slice(from, to).map(({ name, content }) => [name, content]);
