/** Decides which files of its earlier table a task with `cache.by` carries into its new one, instead of writing their rows again. */

import { canHaveKeptVector } from '../../../base/deletion-vectors.ts';
import { SMALL_BYTES_MAX } from './small-tasks.ts';

interface File {
  path: string;
  size: number;
}

/** With a larger share of changed keys or rows, most files would have too many deleted rows to stay. */
export const CHANGED_SHARE_MAX = 0.2;
/** Each run's directory is listed by every reader of the table, and keeps that run's digests. */
const RUNS_MAX = 16;

const sizeOf = (files: readonly File[]): number => files.reduce((sum, { size }) => sum + size, 0);
export const directoryOf = ({ path }: Pick<File, 'path'>): string => path.slice(0, path.lastIndexOf('/'));

/** Past the limit of runs, the smaller half of them is merged. A small table is written again sooner than it is marked. */
export function filesToCarry<Each extends File>(files: readonly Each[]): Each[] {
  const kept = files.filter(({ path, size }) => size > 0 && canHaveKeptVector(path));
  const runs = [...new Set(kept.map(directoryOf))]
    .map((directory) => kept.filter((file) => directoryOf(file) === directory))
    .sort((a, b) => sizeOf(b) - sizeOf(a));
  return sizeOf(kept) <= SMALL_BYTES_MAX ? [] : runs.slice(0, runs.length < RUNS_MAX ? RUNS_MAX : RUNS_MAX / 2).flat();
}
