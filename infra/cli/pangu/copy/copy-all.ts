/** The copy loop that `feitian fs put`, `get` and `cp` share. A journal records finished files, so that an interrupted copy can continue. */
import { setMaxListeners } from 'node:events';
import { inParallel } from '../../../../services/base/in-parallel.ts';
import { Slots } from '../../../../services/base/slots.ts';
import { describeError } from '../../../terminal/action.ts';
import { createCopyBar } from '../../../terminal/bars.ts';
import { quantity } from '../../../terminal/units.ts';
import type { CopyJournal, DoneEntry } from './journal.ts';
import { checkPlan, type FailedFile, type FileCopy, isPerFileError, type Plan } from './plan.ts';

/** Concurrency limit; a small file takes one slot. Enough to hide the round trips of create, write and commit. */
const SLOTS = 32;
/** A file of this size takes `LARGE_SLOTS` slots: its stream has several writes in flight, so a few streams already saturate disks and network. */
const LARGE_BYTES = 4 * 1024 * 1024;
const LARGE_SLOTS = 8;
const DIRECTORIES_AT_ONCE = 16;

export interface CopyResult {
  files: number;
  directories: number;
  bytes: number;
  /** Files that needed no copy: finished by an earlier run of the same command, or identical byte for byte. */
  skipped: number;
  /** Files that could not be copied, with the reasons. */
  failed: FailedFile[];
}

/** How to compare and copy files, depending on the direction of the copy. */
export interface CopyStrategy {
  /** The current fingerprint of source or target, to compare with the journal; `undefined` if the file does not exist. */
  sourceFingerprint(file: FileCopy): Promise<string | undefined>;
  targetFingerprint(file: FileCopy): Promise<string | undefined>;
  /** Whether the target already has the same bytes. */
  isSame(file: FileCopy): Promise<boolean>;
  copy(file: FileCopy, onBytes: (bytes: number) => void): Promise<DoneEntry & { bytes: number }>;
}

export interface CopyOptions {
  journal: CopyJournal;
  /** Stops the copy between two writes. Finished files stay. */
  signal: AbortSignal;
  /** Skip files whose target has the same bytes, even if another command copied them. */
  skipSame?: boolean | undefined;
}

/** Checks the plan, then creates its directories. `into`: whether the sources are copied into the destination directory. */
export async function prepareTargets(
  plan: Plan,
  into: boolean,
  journal: CopyJournal,
  makeDirectory: (path: string) => Promise<void>,
): Promise<void> {
  checkPlan(plan);
  await journal.begin(into);
  try {
    await inParallel(plan.directories, DIRECTORIES_AT_ONCE, makeDirectory);
  } catch (error) {
    await journal.close(journal.isNew);
    throw error;
  }
}

/** Copies the files of a plan in parallel. Throws errors that stop the whole copy. Errors of single files are in the result. */
export async function copyAll(
  label: string,
  plan: Plan,
  strategy: CopyStrategy,
  { journal, signal, skipSame }: CopyOptions,
): Promise<CopyResult> {
  const { files, directories } = plan;
  // Each running copy adds a listener, so turn off Node's warning about too many.
  setMaxListeners(0, signal);
  const copied: CopyResult = { files: 0, directories: directories.length, bytes: 0, skipped: 0, failed: [...plan.failed] };
  const bar = createCopyBar(label, { files: files.length, bytes: files.reduce((sum, file) => sum + file.bytes, 0) });
  const slots = new Slots(SLOTS);
  const running = new Set<Promise<void>>();
  let fatal: { why: unknown } | undefined;

  const isDone = async (file: FileCopy): Promise<boolean> => {
    const entry = journal.done(file.to);
    if (entry && (await strategy.targetFingerprint(file)) === entry.target && (await strategy.sourceFingerprint(file)) === entry.source)
      return true;
    return skipSame === true && (await strategy.isSame(file));
  };
  const copyOne = async (file: FileCopy): Promise<void> => {
    try {
      if (await isDone(file)) {
        copied.skipped++;
        bar.skip(file.bytes);
        return;
      }
      const { bytes, ...done } = await strategy.copy(file, (length) => bar.add(length));
      copied.files++;
      copied.bytes += bytes;
      bar.finishFile();
      await journal.addDone(file.to, done);
    } catch (error) {
      if (signal.aborted) return;
      if (isPerFileError(error)) copied.failed.push({ path: file.from, why: describeError(error) });
      else fatal ??= { why: error };
    }
  };

  try {
    for (const file of files) {
      const slotCount = file.bytes < LARGE_BYTES ? 1 : LARGE_SLOTS;
      await slots.take(slotCount);
      if (fatal || signal.aborted) break;
      const task = copyOne(file).finally(() => {
        running.delete(task);
        slots.release(slotCount);
      });
      running.add(task);
    }
    await Promise.all(running);
  } finally {
    bar.stop();
  }
  const left = files.length - copied.files - copied.skipped;
  const isComplete = !fatal && !signal.aborted && left === 0 && copied.failed.length === 0;
  await journal.close(isComplete || (journal.isNew && journal.isEmpty && directories.length === 0));
  if ((fatal || signal.aborted) && left < files.length)
    process.stderr.write(
      `feitian: ${left} of ${quantity(files.length, 'file')} ${left === 1 ? 'is' : 'are'} not copied yet; run the same command again to continue\n`,
    );
  if (fatal) throw fatal.why;
  return copied;
}
