/** The calls of an earlier run that a task with batches of files can keep, because nothing but its `input` has changed. */

import { ignoreCodes } from '../../../services/base/errors.ts';
import { listJournal, readJournalIndex } from '../../../services/fuxi/client.ts';
import type { KeptTask, Skipping } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { attachmentsIn, type SavedCall } from '../../../services/fuxi/files-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { TreeStock } from '../inputs/tree-files.ts';
import { FILES } from './program-hashes.ts';
import { changesOf, type ExaminedTask, ownInputNames } from './task-key.ts';
export interface KeptCalls {
  all: SavedCall[];
  /** Takes a call, unless its output files are gone. */
  claim(call: SavedCall): boolean;
  /** What has been taken so far. */
  claimed: NonNullable<Skipping['calls']>;
}

export async function findKeptCalls(pangu: PanguClient, keptRuns: readonly KeptTask[], examined: ExaminedTask): Promise<KeptCalls> {
  const own = ownInputNames(examined.found.task);
  const kept = keptRuns.find((each) => changesOf(examined, each).every((name) => own.includes(name)));
  const { directories = [], outputs = [] } = kept?.files ?? {};
  const destination = outputs[0]?.tree;
  const [all, stock] = await Promise.all([
    kept ? readCalls(pangu, directories[0]!) : [],
    destination === undefined ? undefined : TreeStock.list(pangu, { destination, directories }),
  ]);
  const claimed = { files: 0, directories: [] as string[], used: kept && examined.programs.files.usedBy(kept.key.versions[FILES]) };
  const claim = ({ tree, from, to }: SavedCall): boolean => {
    const files = stock ? stock.take(tree) : [];
    if (!files) return false;
    claimed.files += to - from;
    claimed.directories = directories.filter(
      (each) => claimed.directories.includes(each) || files.some(({ path }) => path.startsWith(`${each}/`)),
    );
    return true;
  };
  return { all, claim, claimed };
}

/** A journal that can't be read only makes its files run again. */
async function readCalls(pangu: PanguClient, directory: string): Promise<SavedCall[]> {
  const paths = await listJournal(pangu, attachmentsIn(directory, 'journals'));
  const pieces = await Promise.all(paths.map((path) => readJournalIndex(pangu, path).catch(ignoreCodes('ENOENT', 'EIO'))));
  return pieces.flatMap((piece) => piece?.calls ?? []);
}
