/** The calls of an earlier run that a task with batches of files can keep, because nothing but its `input` has changed. */

import { ignoreCodes } from '../../../services/base/errors.ts';
import { mapInParallel } from '../../../services/base/in-parallel.ts';
import type { UsedFiles } from '../../../services/fuxi/batch-contract.ts';
import { listJournal, readJournalIndex } from '../../../services/fuxi/client.ts';
import { isAmong } from '../../../services/fuxi/core/record/dependency.ts';
import { ownInputKeys } from '../../../services/fuxi/core/record/input-keys.ts';
import type { KeptTask, Skipping } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { joinUsedFiles } from '../../../services/fuxi/core/reuse/used-files.ts';
import { attachmentsIn, type SavedCall } from '../../../services/fuxi/files-contract.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { LOCATE_CONCURRENCY } from '../inputs/find-input.ts';
import { TreeStock } from '../inputs/tree-files.ts';
import { usedFilesOf } from '../record/observe-program.ts';
import type { ExaminedTask } from '../record/observe-task.ts';
import { changesOf } from '../record/observe-task.ts';
export interface KeptCalls {
  all: SavedCall[];
  /** Takes a call, unless its output files are gone. */
  claim(call: SavedCall): boolean;
  /** What has been taken so far. */
  claimed: NonNullable<Skipping['calls']>;
}

/** @param saved the work of a run that has not finished the task. Its output files are among this run's own. */
export async function findKeptCalls(
  pangu: PanguClient,
  keptRuns: readonly KeptTask[],
  examined: ExaminedTask,
  saved?: { directory: string; used: UsedFiles | undefined },
): Promise<KeptCalls> {
  const isOwnInput = isAmong(ownInputKeys(examined.found.task));
  const kept = keptRuns.find((each) => changesOf(examined, each).every(isOwnInput));
  const { directories = [], outputs = [] } = kept?.files ?? {};
  const destination = outputs[0]?.tree;
  const [all, stock] = await Promise.all([
    kept ? readCalls(pangu, attachmentsIn(directories[0]!, 'journals')) : [],
    destination === undefined ? undefined : TreeStock.list(pangu, { destination, directories }),
  ]);
  const instances = saved ? (await entriesOf(pangu, saved.directory)).filter(({ type }) => type === 'directory') : [];
  const unfinished = new Set((await mapInParallel(instances, 1, ({ path }) => readCalls(pangu, path))).flat());
  const reads = [...(kept ? [usedFilesOf(examined.programs, kept.key.versions)] : []), ...(saved ? [saved.used] : [])];
  const claimed = { files: 0, directories: [] as string[], used: joinUsedFiles(reads) };
  const claim = (call: SavedCall): boolean => {
    const { tree, from, to } = call;
    const files = stock && !unfinished.has(call) ? stock.take(tree) : [];
    if (!files) return false;
    claimed.files += to - from;
    claimed.directories = directories.filter(
      (each) => claimed.directories.includes(each) || files.some(({ path }) => path.startsWith(`${each}/`)),
    );
    return true;
  };
  return { all: [...all, ...unfinished], claim, claimed };
}

/** A journal that can't be read only makes its files run again. */
async function readCalls(pangu: PanguClient, directory: string): Promise<SavedCall[]> {
  const read = (path: string) => readJournalIndex(pangu, path).catch(ignoreCodes('ENOENT', 'EIO'));
  const pieces = await mapInParallel(await listJournal(pangu, directory), LOCATE_CONCURRENCY, read);
  return pieces.flatMap((piece) => piece?.calls ?? []);
}
