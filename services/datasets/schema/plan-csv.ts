import { inParallel } from '../../base/in-parallel.ts';
import { DatasetError, type TableOptions, type TableReading } from '../contract.ts';
import { type CsvLook, csvReading } from '../core/csv-reading.ts';
import { lookAtCsv } from './look-at-csv.ts';
import { samplesOf, type TableFile } from './samples.ts';

const FILES_AT_ONCE = 8;

/** Infers how to read CSV files as one table. `named` has the columns that the query references. */
export async function planCsv(files: readonly TableFile[], named: ReadonlySet<string>, options: TableOptions): Promise<TableReading> {
  const samples = samplesOf(files);
  const looks: (CsvLook | undefined)[] = [];
  await inParallel(
    files.entries(),
    FILES_AT_ONCE,
    () => true,
    async ([i, file]) => {
      looks[i] = await lookAtCsv(file, i, samples[i]!, named, options);
    },
  );
  const result = csvReading(
    looks.filter((look) => look !== undefined),
    files.length,
    options,
  );
  if (!result.ok) throw new DatasetError('InputCorrupt', result.problem);
  return samples.every(({ isWhole }) => isWhole) ? result.reading : { ...result.reading, sampled: true };
}
