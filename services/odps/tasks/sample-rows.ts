/**
 * Spares the comparison of a table in which most rows have changed. It takes a few old rows, finds the new rows with the same values in one column,
 * and reads only their row groups. A wrong answer costs time or space, but never changes a row.
 */

import { quotedName } from '../../datasets/client.ts';
import { valueInFiles } from '../core/column-form.ts';
import type { TableFile } from '../core/stored-table.ts';
import { isOrdered, type TableColumn } from '../core/table-columns.ts';
import { countOf, type FileWorkspace, withFileRows } from './file-rows.ts';
import { FILE, ROW } from './remove-rows.ts';
import { type ComparedRows, forEachBatch, type RowFiles, rowsOf } from './row-files.ts';

/** Fewer rows are compared in about the time of a sample. */
export const SAMPLED_ROWS_MIN = 100_000;
/** If a fifth of the rows have changed at random, more than half of these 16 have in one run of 700. */
const GROUPS = 4;
const ROWS_OF_GROUP = 4;
/** DuckDB writes row groups of whole vectors, so one position stands for all in its vector. */
const VECTOR_ROWS = 2_048;

export async function seemsMostlyChanged(workspace: FileWorkspace, { columns, old, fresh }: ComparedRows): Promise<boolean> {
  const { connection } = workspace;
  const plain = columns.filter(({ type }) => isOrdered(type));
  if (rowsOf(old.files) < SAMPLED_ROWS_MIN || plain.length === 0) return false;
  const hash = `hash(${columns.map((column) => valueInFiles(quotedName(column.name), column))})`;

  let key: TableColumn | undefined;
  for (const { file, position } of spreadPositions(old.files)) {
    await withFileRows(workspace, { files: [file], columns, positions: [position], isLocal: old.isLocal }, async (rows) => {
      const store = key ? 'insert into sample' : 'create or replace temp table sample as';
      key ??= await mostDistinct(workspace, plain, rows);
      await connection.run(
        `${store} select ${quotedName(key.name)} as key, ${hash} as hash from ${rows} order by random() limit ${ROWS_OF_GROUP}`,
      );
    });
  }
  const sampled = await countOf(workspace, 'sample');
  for (const [index, positions] of await findCandidates(workspace, fresh, key!)) {
    const selection = { files: [fresh.files[index]!], columns, positions, isLocal: fresh.isLocal };
    await withFileRows(workspace, selection, (rows) => connection.run(`delete from sample where hash in (select ${hash} from ${rows})`));
  }
  const missing = await countOf(workspace, 'sample');
  await connection.run('drop table temp.sample');
  return 2 * missing > sampled;
}

/** The middle row of each equal part of the table. */
function spreadPositions(files: readonly TableFile[]): { file: TableFile; position: number }[] {
  return Array.from({ length: GROUPS }, (_, part) => {
    let position = Math.floor(((part + 0.5) * rowsOf(files)) / GROUPS);
    let index = 0;
    while (position >= files[index]!.rows) position -= files[index++]!.rows;
    return { file: files[index]!, position };
  });
}

/** The counts are estimates, so the first column that comes close wins. That is often the table's key. */
async function mostDistinct({ connection }: FileWorkspace, columns: readonly TableColumn[], rows: string): Promise<TableColumn> {
  const estimates = columns.map(({ name }) => `approx_count_distinct(${quotedName(name)})::double`);
  const counts = (await connection.runAndReadAll(`select ${estimates} from ${rows}`)).getRows()[0] as number[];
  return columns[counts.findIndex((count) => 2 * count >= Math.max(...counts))]!;
}

/** Where the new rows with a sampled key are: ascending positions, by the index of their file. */
async function findCandidates(workspace: FileWorkspace, fresh: RowFiles, key: TableColumn): Promise<Map<number, number[]>> {
  const found = new Map<number, number[]>();
  await forEachBatch(workspace, fresh, [key], async (rows) => {
    const answer = await workspace.connection.runAndReadAll(
      `select ${FILE}::int, min(${ROW})::double from ${rows} as fresh semi join sample on fresh.${quotedName(key.name)} is not distinct from sample.key
       group by ${FILE}, ${ROW} // ${VECTOR_ROWS} order by all`,
    );
    for (const [file, position] of answer.getRows() as [number, number][]) found.get(file)?.push(position) ?? found.set(file, [position]);
  });
  return found;
}
