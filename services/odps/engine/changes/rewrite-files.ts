import { quotedName } from '../../../datasets/client.ts';
import { SqlError } from '../../contract.ts';
import { batchesByPath } from '../../core/batches.ts';
import { markableFiles } from '../../core/deleted-share.ts';
import { CARDINALITY_VIOLATION } from '../../core/sql-states.ts';
import type { StoredTable, TableFile } from '../../core/stored-table.ts';
import type { ChangedFile } from '../../stages/rewrite-in-tasks.ts';
import { joinWrittenFiles, sizeOfFiles } from '../../tasks/table-work.ts';
import type { OpenQuery } from '../open-query.ts';
import { RESULT_TABLE } from '../run-query.ts';
import { FILE_COLUMN, ROW_COLUMN } from '../target.ts';
import { type ChangeContext, checkUnpublishedAge } from './context.ts';
import { ACTION } from './matching-rows.ts';
import { hasAction, isDeleted, type Rewrite, type RowRewrite, rewriteFile, type WrittenFiles } from './rewrite-file.ts';

const [file, row] = [quotedName(FILE_COLUMN), quotedName(ROW_COLUMN)];
const CHOSEN = quotedName('/chosen');

interface Rewritten extends WrittenFiles {
  remove: string[];
  rows: number;
}

/**
 * The second step of `update`, `delete` and `merge`. The query's result has each matching row's file index and row number; this changes those files
 * one at a time, or in the tasks of a job if they are more than a query may read in this process.
 */
export async function rewriteFiles(
  { services: { storage, store, stages, inputBytesMax }, sql, user }: ChangeContext,
  query: OpenQuery,
  { table, rewrites, returns, comparesValues }: RowRewrite & { table: StoredTable },
  signal: AbortSignal,
): Promise<Rewritten> {
  const { connection } = query;
  // Sorting lets DuckDB skip the rows of other files. Stages deliver them in any order.
  await connection.run(`create temp table ${CHOSEN} as from ${RESULT_TABLE} where ${hasAction(rewrites)} order by ${file}`);
  const found = await connection.runAndReadAll(
    `select ${file}::int, count(*)::int, count(distinct ${row})::int, count_if(${isDeleted(rewrites)})::int from ${CHOSEN} group by all order by all`,
  );
  const matches = found.getRows() as [file: number, rows: number, different: number, deleted: number][];
  if (matches.some(([, rows, distinctRows]) => rows > distinctRows))
    throw new SqlError('InvalidSql', 'a row gets several values', {
      details: { sqlState: CARDINALITY_VIOLATION, hint: 'Make sure that only one row of the source matches each row of the table.' },
    });
  const done: Rewritten = { add: [], remove: [], rows: 0, returned: [] };
  const changed: Required<ChangedFile>[] = [];
  for (const [fileIndex, rows, , deleted] of matches) {
    const old = table.files[fileIndex]!;
    done.remove.push(old.path);
    done.rows += rows;
    if (deleted === old.rows) done.returned.push(old);
    else changed.push({ ...old, changes: `(select ${changedColumns(rewrites)} from ${CHOSEN} where ${file} = ${fileIndex})` });
  }
  const work = {
    table: { columns: table.columns, partitionedBy: table.partitionedBy },
    rewrites,
    returns,
    batches: batchesByPath(changed),
    markable: markableFiles(matches.map(([index]) => table.files[index]!)),
    comparesValues,
  };
  const beginMs = Date.now();
  const written: WrittenFiles[] = [];
  if (changed.length > 1 && sizeOfFiles(changed) > inputBytesMax) {
    const adopt = (files: TableFile[]) => store.store(table.id, files, signal, 'pangu');
    written.push(await stages.rewrite(query, { sql, user: user.name, work: { kind: 'rewrite', ...work }, files: changed, adopt }, signal));
  } else {
    const workspace = { pangu: storage.pangu, connection, directory: query.directory, signal };
    for (const source of changed) written.push(await rewriteFile(workspace, work, source, (local) => store.store(table.id, local, signal)));
  }
  checkUnpublishedAge(beginMs);
  const all = joinWrittenFiles([{ ...done, changesNothing: changed.length === matches.length }, ...written]);
  return { ...all, rows: done.rows };
}

/** The values get their columns' types, which a task restores from Parquet. */
const changedColumns = (rewrites: readonly Rewrite[]): string[] => [
  row,
  ACTION,
  ...rewrites.flatMap(({ index, assigned }) =>
    assigned.map(
      ({ name, to }) => `case when ${ACTION} = ${index} then cast(${quotedName(name)} as ${to.type}) end as ${quotedName(name)}`,
    ),
  ),
];
