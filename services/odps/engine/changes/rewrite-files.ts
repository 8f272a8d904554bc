import { createWriteStream } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { parquetQuery, quotedName } from '../../../datasets/client.ts';
import { SqlError } from '../../contract.ts';
import type { StoredTable, TableFile } from '../../store/stored-table.ts';
import type { AssignedColumn } from '../check-values.ts';
import type { OpenQuery, QueryServices } from '../open-query.ts';
import { RESULT_TABLE } from '../run-query.ts';
import { FILE_COLUMN, ROW_COLUMN, ROW_ID_COLUMNS } from '../target.ts';
import { writeFiles } from '../write-files.ts';

const [file, row] = [quotedName(FILE_COLUMN), quotedName(ROW_COLUMN)];

const UNPUBLISHED_MS_MAX = 12 * 3_600_000;

interface Rewritten {
  /** Uploaded to Pangu, but not yet part of a table version. */
  add: TableFile[];
  remove: string[];
  rows: number;
}

/**
 * The second step of `update` and `delete`. The query's result has each matching row's file index and row number; this rewrites those files one at a
 * time, so a change of any size needs little disk space. `assigned` has the result columns with the new values, and is empty for a delete.
 */
export async function rewriteFiles(
  { storage, store }: Pick<QueryServices, 'storage' | 'store'>,
  { connection, directory }: OpenQuery,
  table: StoredTable,
  assigned: readonly AssignedColumn[],
  signal: AbortSignal,
): Promise<Rewritten> {
  const found = await connection.runAndReadAll(
    `select ${file}::int, count(*)::int, count(distinct ${row})::int from ${RESULT_TABLE} group by all order by all`,
  );
  const matches = found.getRows() as [file: number, rows: number, different: number][];
  if (matches.some(([, rows, distinctRows]) => rows > distinctRows)) throw new SqlError('InvalidSql', 'a row gets several values');
  const local = join(directory, 'whole.parquet');
  const add: TableFile[] = [];
  const beginMs = Date.now();
  for (const [fileIndex, rows] of matches) {
    const old = table.files[fileIndex]!;
    if (assigned.length === 0 && rows === old.rows) continue;
    await pipeline(storage.pangu.createReadStream(old.path), createWriteStream(local), { signal });
    const oldRows = await parquetQuery(connection, [{ path: local, source: old.path }], [...table.columns, ...ROW_ID_COLUMNS]);
    const written = await writeFiles(connection, changedRows(oldRows.query, table, assigned, fileIndex), table, directory);
    add.push(...(await store.store(table.id, written, signal)));
    for (const { path } of written) await rm(path);
  }
  // Unpublished files are garbage-collected after a day, so the first new files of a very slow change could be lost.
  if (Date.now() - beginMs > UNPUBLISHED_MS_MAX)
    throw new SqlError('TooLarge', 'the change has taken too long', { details: { hint: 'Change the rows of fewer files at a time.' } });
  return {
    add,
    remove: matches.map(([fileIndex]) => table.files[fileIndex]!.path),
    rows: matches.reduce((sum, [, rows]) => sum + rows, 0),
  };
}

function changedRows(oldRows: string, { columns }: StoredTable, assigned: readonly AssignedColumn[], fileIndex: number): string {
  const values = columns.map((column) => {
    const old = `old.${quotedName(column.name)}`;
    const change = assigned.find(({ to }) => to === column);
    return change ? `case when chosen.${row} is null then ${old} else cast(chosen.${quotedName(change.name)} as ${column.type}) end` : old;
  });
  return `select ${values.join(', ')} from (${oldRows}) as old ${assigned.length === 0 ? 'anti' : 'left'} join (from ${RESULT_TABLE} where ${file} = ${fileIndex}) as chosen
    on chosen.${row} = old.${row}`;
}
