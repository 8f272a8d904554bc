/** Lists and adds the entries of a job's call cache (core/reuse/call-cache.ts). */

import { posix } from 'node:path';
import { ignoreCodes, tryOr } from '../../../services/base/errors.ts';
import { inParallel, mapInParallel } from '../../../services/base/in-parallel.ts';
import type { UsedFiles } from '../../../services/fuxi/batch-contract.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import {
  CACHE_PREFIX,
  type CacheEntry,
  type EntryDescription,
  mayRewrite,
  obsoleteEntries,
  type Reader,
  readableEntries,
} from '../../../services/fuxi/core/reuse/call-cache.ts';
import type { KeptScope } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { joinUsedFiles } from '../../../services/fuxi/core/reuse/used-files.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { hashOf } from '../hash.ts';
import { type ListedFile, LOCATE_CONCURRENCY } from '../inputs/find-input.ts';
import { hasReplicas } from '../inputs/has-replicas.ts';
import { changedFilesSince, type ObservedCalls, observeCalls, programHashOf, withReadFiles } from '../record/observe-calls.ts';
import { usedFilesOf } from '../record/observe-program.ts';
import { markUsed } from './keep-outputs.ts';
import { descriptionIn } from './saved-work.ts';

export interface Segment extends CacheEntry {
  files: ListedFile[];
}

export const rowsIn = (entry: string): string => `${entry}/rows`;
export const filesHashOf = (files: readonly ListedFile[]): string => hashOf(files.map(({ version }) => version));

/** The entries that one task of one run can use. */
export class CallCache {
  readonly #pangu: PanguClient;
  readonly #reader: Reader;
  readonly #calls: ObservedCalls;
  readonly #prefix: string;
  readonly #task: string;
  #all: Promise<CacheEntry[]> | undefined;

  /** Undefined if a worker of an earlier release has planned the job. */
  static open(pangu: PanguClient, runId: string, task: Task, examined: ObservedCalls, scope: KeptScope | undefined): CallCache | undefined {
    if (!scope?.cache) return undefined;
    const reader = {
      ...scope.cache,
      runId,
      isFresh: scope.cache.fresh.includes(task.name),
      trustsVersion: task.cacheVersion !== undefined,
    };
    return new CallCache(pangu, scope.directory, task.name, reader, observeCalls(task, examined));
  }

  private constructor(pangu: PanguClient, directory: string, task: string, reader: Reader, calls: ObservedCalls) {
    this.#pangu = pangu;
    this.#reader = reader;
    this.#calls = calls;
    this.#task = task;
    this.#prefix = `${directory}/${CACHE_PREFIX}${programHashOf(calls)}.`;
  }

  get isFresh(): boolean {
    return this.#reader.isFresh;
  }

  get isOfTrial(): boolean {
    return this.#reader.trial !== undefined;
  }

  /** Where this run adds an entry. */
  pathOf(step: string): string {
    return `${this.#prefix}${this.#reader.runId}.${this.#task}.${step}`;
  }

  /** The description of a new entry. @param used the files that its calls have read */
  describe(used?: UsedFiles): EntryDescription {
    const { runId, user, trial } = this.#reader;
    const { versions, programs } = this.#calls;
    return { runId, user, isOfTrial: trial !== undefined, versions: withReadFiles(versions, programs.files, used) };
  }

  /** The files that the calls of these entries have read. */
  usedBy(entries: readonly CacheEntry[]): UsedFiles | undefined {
    return joinUsedFiles(entries.map(({ versions }) => usedFilesOf(this.#calls.programs, versions)));
  }

  /** The journals that this run may make a segment of. */
  async journals(): Promise<CacheEntry[]> {
    return (await this.#readable()).filter((entry) => entry.journal && mayRewrite(this.#reader, entry));
  }

  async segments(): Promise<CacheEntry[]> {
    return (await this.#readable()).filter(({ segment }) => segment);
  }

  async ownSegments(): Promise<CacheEntry[]> {
    return (await this.segments()).filter((entry) => mayRewrite(this.#reader, entry));
  }

  /** What the results of a fresh run replace. A trial may come to nothing. */
  async outdated(): Promise<string[]> {
    const reader = this.#reader;
    if (!reader.isFresh || reader.trial) return [];
    const others = readableEntries({ ...reader, isFresh: false }, await this.#ofProgram());
    return others.flatMap(({ path, runId }) => (runId === reader.runId || runId === reader.continues ? [] : path));
  }

  /** Leaves out the segments that have lost a file, so that their keys are called again. */
  async withFiles(segments: readonly CacheEntry[]): Promise<Segment[]> {
    const pangu = this.#pangu;
    const found = await mapInParallel(segments, LOCATE_CONCURRENCY, async (entry) => {
      const files = await entriesOf(pangu, rowsIn(entry.path));
      if (filesHashOf(files) !== entry.segment!.files) return [];
      const readable = await mapInParallel(files, 1, async ({ path, size }) => size === 0 || hasReplicas(pangu, path));
      return readable.every(Boolean) ? [{ ...entry, files }] : [];
    });
    return found.flat();
  }

  /** Call it before the run reads an entry, since the budget spares what is used while a run is open. */
  async markUsed(): Promise<void> {
    const pangu = this.#pangu;
    await inParallel(await this.#readable(), LOCATE_CONCURRENCY, ({ path }) => markUsed(pangu, path));
    const obsolete = obsoleteEntries(await this.all(), Date.now());
    await inParallel(obsolete, LOCATE_CONCURRENCY, (path) => pangu.rm(path, { recursive: true, force: true, skipTrash: true }));
  }

  async #readable(): Promise<CacheEntry[]> {
    return readableEntries(this.#reader, await this.#ofProgram());
  }

  async #ofProgram(): Promise<CacheEntry[]> {
    return (await this.all()).filter(({ versions }) => changedFilesSince(versions, this.#calls).length === 0);
  }

  /** Also the replaced ones, and those of other readers. */
  all(): Promise<CacheEntry[]> {
    return (this.#all ??= readEntries(this.#pangu, this.#prefix));
  }
}

/** An entry that can't be read only makes keys run. */
async function readEntries(pangu: PanguClient, prefix: string): Promise<CacheEntry[]> {
  const listed = await entriesOf(pangu, posix.dirname(prefix), posix.basename(prefix));
  const own = listed.filter(({ path }) => path.startsWith(prefix));
  const entries = await mapInParallel(own, LOCATE_CONCURRENCY, async ({ path, createdAtMs }) => {
    const bytes = await pangu.readFile(descriptionIn(path)).catch(ignoreCodes('ENOENT', 'EIO'));
    return bytes ? tryOr((): CacheEntry[] => [{ ...JSON.parse(String(bytes)), path, createdAtMs }], []) : [];
  });
  return entries.flat();
}
