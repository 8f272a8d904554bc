import { createWriteStream } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { parquetQuery, quotedName } from '../../../datasets/client.ts';
import { SqlError } from '../../contract.ts';
import { CARDINALITY_VIOLATION } from '../../core/sql-states.ts';
import type { TableColumn } from '../../core/table-columns.ts';
import type { StoredTable, TableFile } from '../../store/stored-table.ts';
import type { AssignedColumn } from '../check-values.ts';
import type { OpenQuery, QueryServices } from '../open-query.ts';
import { RESULT_TABLE } from '../run-query.ts';
import { FILE_COLUMN, ROW_COLUMN, ROW_ID_COLUMNS } from '../target.ts';
import { writeFiles } from '../write-files.ts';
import { checkUnpublishedAge } from './context.ts';
import { ACTION } from './matching-rows.ts';

const [file, row] = [quotedName(FILE_COLUMN), quotedName(ROW_COLUMN)];
const CHOSEN = quotedName('/chosen');

/** An action on existing rows. `assigned` has the result columns with the new values, and is empty for a delete. */
export interface Rewrite {
  index: number;
  assigned: readonly AssignedColumn[];
}

interface Rewritten {
  /** Uploaded to Pangu, but not yet part of a table version. */
  add: TableFile[];
  remove: string[];
  rows: number;
  /** With `returns`: uploaded files with only the changed rows. */
  returned: TableFile[];
}

/**
 * The second step of `update`, `delete` and `merge`. The query's result has each matching row's file index and row number; this rewrites those files
 * one at a time, so a change of any size needs little disk space.
 */
export async function rewriteFiles(
  { storage, store }: Pick<QueryServices, 'storage' | 'store'>,
  { connection, directory }: OpenQuery,
  { table, rewrites, returns }: { table: StoredTable; rewrites: readonly Rewrite[]; returns: boolean },
  signal: AbortSignal,
): Promise<Rewritten> {
  // Sorting lets DuckDB skip the rows of other files. Stages deliver them in any order.
  await connection.run(`create temp table ${CHOSEN} as from ${RESULT_TABLE} where ${hasAction(rewrites)} order by ${file}`);
  const isDeleted = hasAction(rewrites.filter(({ assigned }) => assigned.length === 0));
  const found = await connection.runAndReadAll(
    `select ${file}::int, count(*)::int, count(distinct ${row})::int, count_if(${isDeleted})::int from ${CHOSEN} group by all order by all`,
  );
  const matches = found.getRows() as [file: number, rows: number, different: number, deleted: number][];
  if (matches.some(([, rows, distinctRows]) => rows > distinctRows))
    throw new SqlError('InvalidSql', 'a row gets several values', {
      details: { sqlState: CARDINALITY_VIOLATION, hint: 'Make sure that only one row of the source matches each row of the table.' },
    });
  const save = async (query: string): Promise<TableFile[]> => {
    const written = await writeFiles(connection, query, table, directory);
    return store.store(table.id, written, signal).finally(() => Promise.all(written.map(({ path }) => rm(path))));
  };
  const local = join(directory, 'whole.parquet');
  const done: Rewritten = { add: [], remove: [], rows: 0, returned: [] };
  const beginMs = Date.now();
  for (const [fileIndex, rows, , deleted] of matches) {
    const old = table.files[fileIndex]!;
    done.remove.push(old.path);
    done.rows += rows;
    if (deleted === old.rows) {
      done.returned.push(old);
      continue;
    }
    await pipeline(storage.pangu.createReadStream(old.path), createWriteStream(local), { signal });
    const oldRows = await parquetQuery(connection, [{ path: local, source: old.path }], [...table.columns, ...ROW_ID_COLUMNS]);
    const newRows = `select ${table.columns.map((column) => newValue(column, rewrites))} from (${oldRows.query}) as old
      left join (from ${CHOSEN} where ${file} = ${fileIndex}) as chosen on chosen.${row} = old.${row}`;
    done.add.push(...(await save(`${newRows} where (${isDeleted}) is not true`)));
    if (returns) done.returned.push(...(await save(`${newRows} where ${ACTION} is not null`)));
  }
  checkUnpublishedAge(beginMs);
  return done;
}

const hasAction = (rewrites: readonly Rewrite[]): string =>
  rewrites.length === 0 ? 'false' : `${ACTION} in (${rewrites.map(({ index }) => index)})`;

function newValue(column: TableColumn, rewrites: readonly Rewrite[]): string {
  const old = `old.${quotedName(column.name)}`;
  const cases = rewrites.flatMap(({ index, assigned }) =>
    assigned.filter(({ to }) => to === column).map(({ name }) => `when ${index} then cast(chosen.${quotedName(name)} as ${column.type})`),
  );
  return cases.length === 0 ? old : `case ${ACTION} ${cases.join(' ')} else ${old} end`;
}
