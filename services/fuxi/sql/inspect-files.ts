/** Looks into the files of a table while a task is planned, without reading their rows. */
import { inParallel } from '../../base/in-parallel.ts';
import { readFooter, readRowGroup } from '../../datasets/core/parquet-footer.ts';
import { readFooterBytes } from '../../datasets/parquet/infer-parquet-schema.ts';
import type { TableFile } from '../../datasets/schema/samples.ts';
import { FuxiError } from '../contract.ts';
import type { RowGroupSize } from '../core/plan/row-ranges.ts';

const FILES_AT_ONCE = 16;

/** Errors: InputCorrupt. */
export async function readRowGroupSizes(files: readonly TableFile[]): Promise<RowGroupSize[][]> {
  const sizes: RowGroupSize[][] = [];
  const readFile = async ([i, file]: [number, TableFile]): Promise<void> => {
    const end = await readFooterBytes(file);
    try {
      const { description, groups } = readFooter(end);
      sizes[i] = groups
        .map((span) => readRowGroup(description, span))
        .map(({ rows, chunks }) => ({ rows, bytes: chunks.reduce((sum, { start, end }) => sum + end - start, 0) }));
    } catch (error) {
      throw error instanceof RangeError ? new FuxiError('InputCorrupt', `${file.path} can't be read as Parquet: ${error.message}`) : error;
    }
  };
  await inParallel(files.entries(), FILES_AT_ONCE, readFile);
  return sizes;
}
