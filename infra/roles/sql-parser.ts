/** DuckDB's parser, for those who read the queries of jobs without running them. */

import { createJobAt } from '../../activities/fuxi/repair/job-at.ts';
import type { Sources } from '../../activities/fuxi/repair/sources.ts';
import { ignoreCodes } from '../../services/base/errors.ts';
import { mapInParallel } from '../../services/base/in-parallel.ts';
import { onDemand } from '../../services/base/on-demand.ts';
import { openDatabase } from '../../services/datasets/duckdb/database.ts';
import { type ParsedSql, parseSql } from '../../services/datasets/duckdb/syntax-tree.ts';
import { linkQueries } from '../../services/fuxi/sql/link-queries.ts';
import { nameJobTables } from '../../services/odps/stages/name-job-tables.ts';

const openParser = (): ReturnType<typeof openDatabase> => openDatabase({ threads: 1, memoryMiB: 64, directories: [], spillDirectory: '' });

/** All calls of `jobAt` share one database, which is opened for the first query. */
export async function withJobAt<T>(use: (jobAt: Sources['jobAt']) => Promise<T>): Promise<T> {
  const database = onDemand(openParser);
  const connect = async () => ({ connection: (await database.get()).connection, close: () => {} });
  try {
    return await use(createJobAt((job) => linkQueries(job, nameJobTables, connect)));
  } finally {
    (await database.ifOpened())?.close();
  }
}

/** Undefined if DuckDB is not installed. */
export async function parseQueries(queries: readonly string[]): Promise<ParsedSql[] | undefined> {
  const database = await openParser().catch(ignoreCodes('ProgramNotFound'));
  if (!database) return undefined;
  return mapInParallel(queries, 1, (sql) => parseSql(database.connection, sql)).finally(() => database.close());
}
