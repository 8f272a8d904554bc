import { inParallel } from '../../base/in-parallel.ts';
import { DatasetError, type TableOptions, type TableReading } from '../contract.ts';
import { type CsvInspection, csvReading } from '../core/csv-reading.ts';
import { inspectCsv } from './inspect-csv.ts';
import { samplesOf, type TableFile } from './samples.ts';

const FILES_AT_ONCE = 8;

/** Infers from samples how to read CSV files as one table. `usedColumns`, the names that the query references, help to detect a header. */
export async function inferCsv(
  files: readonly TableFile[],
  usedColumns: ReadonlySet<string>,
  given: TableOptions,
  sampledBytes?: number,
): Promise<TableReading> {
  // Chosen cells begin with the table.
  const options = given.range === undefined && given.table === undefined ? given : { ...given, titleRows: given.titleRows ?? 0 };
  const samples = samplesOf(files, sampledBytes);
  const inspections: (CsvInspection | undefined)[] = [];
  await inParallel(files.entries(), FILES_AT_ONCE, async ([i, file]) => {
    inspections[i] = await inspectCsv(file, i, samples[i]!, usedColumns, options);
  });
  const result = csvReading(
    inspections.filter((inspection) => inspection !== undefined),
    files.length,
    options,
  );
  if (!result.ok) throw new DatasetError('InputCorrupt', result.problem);
  return samples.every(({ isWhole }) => isWhole) ? result.reading : { ...result.reading, sampled: true };
}
