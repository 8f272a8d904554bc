/**
 * A *batch* is what a job has appended for one date. Another run for that date replaces it, so its files are marked. The mark is among a file's
 * statistics, as if it were a column. Changes of single rows keep it, and compaction leaves such files alone. A file that was made from several
 * batches, as by `insert overwrite`, has their range and `nulls`: it is *mixed*, and these batches can't be replaced any more.
 */
import { SqlError } from '../contract.ts';
import type { ColumnRange, FileRanges } from './table-columns.ts';

interface File {
  ranges?: FileRanges | null;
}

export const batchOfFile = ({ ranges }: File): string | undefined => (ranges?.batch?.nulls === 0 ? ranges.batch.min : undefined);

export const batchesByPath = (files: readonly (File & { path: string })[]): Record<string, string | undefined> =>
  Object.fromEntries(files.map((file) => [file.path, batchOfFile(file)]));

const marked = <Each extends File>(file: Each, batch: ColumnRange | undefined): Each =>
  batch ? { ...file, ranges: { ...file.ranges, batch } } : file;

export const inBatch = <Each extends File>(files: readonly Each[], batch: string | undefined): Each[] =>
  files.map((file) => marked(file, batch === undefined ? undefined : { min: batch, max: batch, nulls: 0 }));

/** Marks the new files of a version that may have rows of the removed batches. */
export function markMixed<Each extends File>(added: readonly Each[], removed: readonly File[]): Each[] {
  const kept = new Set(added.flatMap((file) => batchOfFile(file) ?? []));
  const lost = removed.filter((file) => !kept.has(batchOfFile(file)!)).flatMap(({ ranges }) => ranges?.batch ?? []);
  const names = lost.flatMap(({ min, max }) => [min!, max!]).sort();
  return added.map((file) =>
    names.length === 0 || file.ranges?.batch ? file : marked(file, { min: names[0]!, max: names.at(-1)!, nulls: 1 }),
  );
}

export function untracedRowsProblem(table: string, batch: string, nowMs: number): string {
  const [period] = splitBatch(batch);
  return `the table ${table} was rewritten or restored, and does not know which rows were appended for ${batch}, so appending them again could repeat rows; delete those rows in SQL, and then confirm that in the job's document: "cleared": {"${period}": "${new Date(nowMs).toISOString()}"}`;
}

/** The files that a batch replaces. Errors: InvalidSql if it could end up in the table twice. */
export function filesOfBatch<Each extends File>(
  table: string,
  files: readonly Each[],
  batch: string,
  { isCleared, nowMs }: { isCleared: boolean; nowMs: number },
): Each[] {
  const [period, series] = splitBatch(batch);
  for (const file of files) {
    const { min = '', max = '', nulls = 0 } = file.ranges?.batch ?? {};
    if (nulls > 0 && min <= batch && batch <= max && !isCleared) throw new SqlError('InvalidSql', untracedRowsProblem(table, batch, nowMs));
    const [otherPeriod, otherSeries] = splitBatch(batchOfFile(file) ?? '');
    if (otherSeries === series && otherPeriod !== period && (otherPeriod.startsWith(period) || period.startsWith(otherPeriod)))
      throw new SqlError(
        'InvalidSql',
        `the table ${table} has rows for the overlapping period ${otherPeriod}, so appending ${batch} could repeat rows; to replace them, delete those rows in SQL, and backfill all the time that they cover`,
      );
  }
  return files.filter((file) => batchOfFile(file) === batch);
}

const splitBatch = (batch: string): [period: string, series: string] => [batch.split(' ', 1)[0]!, batch.slice(batch.indexOf(' '))];

/** The batches that the same job has appended for the same period with other parameters. */
export function siblingBatches(batches: readonly (string | undefined)[], batch: string): string[] {
  const periodAndJob = (name: string): string => name.replace(/ \w+=".*/s, '');
  return [...new Set(batches)].flatMap((other) => (other && other !== batch && periodAndJob(other) === periodAndJob(batch) ? other : []));
}
