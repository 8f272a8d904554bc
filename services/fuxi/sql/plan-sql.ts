import { mkdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { hasCode, ignoreCodes } from '../../base/errors.ts';
import { GenerationCache } from '../../base/generation-cache.ts';
import { jsonHash } from '../../base/json-hash.ts';
import { analyzeWithViews, isRowByRow } from '../../datasets/duckdb/analyze-query.ts';
import { type Database, openDatabase } from '../../datasets/duckdb/database.ts';
import { isRepeatable } from '../../datasets/duckdb/is-repeatable.ts';
import { mapRows } from '../../datasets/duckdb/row-mapping.ts';
import { FileInput, type Storage } from '../../datasets/files/input-files.ts';
import { asTableFiles } from '../../datasets/files/table-files.ts';
import { inferParquetSchema } from '../../datasets/parquet/infer-parquet-schema.ts';
import { UNKNOWN_MAPPING } from '../../datasets/row-mapping-contract.ts';
import { detectFormat } from '../../datasets/schema/detect-format.ts';
import { divideCsvFiles } from '../../datasets/schema/divide-csv.ts';
import { hasArchive } from '../../datasets/schema/has-archive.ts';
import { inferTable } from '../../datasets/schema/infer-table.ts';
import type { FindSentArchives } from '../engine-contract.ts';
import { readTableSchema } from '../functions/read-schema.ts';
import type { NameTables, QueryDescription, SqlPlanner } from '../sql-contract.ts';
import { sqlProblems } from './check-job.ts';
import { countRows } from './count-rows.ts';
import { describeQuery } from './describe-query.ts';
import { readRowGroupSizes } from './inspect-files.ts';
import { linkQueries } from './link-queries.ts';
import { querySmallTables, readValues } from './read-values.ts';

/** Enough for a DuckDB that only parses queries. */
const MEMORY_MIB = 64;
/** A scheduled job has the same queries and columns in most runs. */
const DESCRIPTIONS_CACHED = 2_000;

/**
 * Creates the SQL analysis for planning jobs. It opens no connection and loads no DuckDB until the first job with SQL. The planner first calls
 * `analyze`, to learn which columns a query names and whether it works row by row. It passes those columns to `read`, which infers the table's schema
 * and dialect from its files.
 */
export function createSqlPlanner(
  storage: Storage,
  sharedDirectories: readonly string[],
  nameTables: NameTables,
  findSentArchives: FindSentArchives,
): SqlPlanner {
  let opening: Promise<Database> | undefined;
  const scratch = join(tmpdir(), `feitian-plans-${process.pid}`);
  const database = (): Promise<Database> =>
    (opening ??= openDatabase({ threads: 1, memoryMiB: MEMORY_MIB, directories: [scratch], spillDirectory: '' }).catch((error) => {
      opening = undefined;
      throw error;
    }));
  /** A connection of its own, whose temporary views no other job sees. */
  const connect = async () => {
    const connection = await (await database()).connect();
    return { connection, close: () => connection.closeSync() };
  };
  const withConnection = async <T>(use: (connection: DuckDBConnection) => Promise<T>): Promise<T> => {
    const { connection, close } = await connect();
    return use(connection).finally(close);
  };
  const descriptions = new GenerationCache<QueryDescription>(DESCRIPTIONS_CACHED);
  const parquet = new FileInput(storage, sharedDirectories, { kind: 'parquet' });
  return {
    link: (job) => linkQueries(job, nameTables, connect),
    describe: (query, tables) =>
      descriptions.orCompute(jsonHash([query, tables]), () =>
        withConnection((connection) => describeQuery(connection, query, tables, findSentArchives)),
      ),
    formatOf: (input) => detectFormat(asTableFiles(parquet, input), input.options),
    hasArchive: (input) => hasArchive(asTableFiles(parquet, input)),
    async readTaskTable(input, onFile) {
      await mkdir(scratch, { recursive: true });
      return withConnection((connection) => readTableSchema(connection, asTableFiles(parquet, input, onFile), scratch));
    },
    rowGroups: (input, onFile) => readRowGroupSizes(asTableFiles(parquet, input, onFile)),
    rowStarts: (input, reading, partBytes, onFile) => divideCsvFiles(asTableFiles(parquet, input, onFile), reading, partBytes),
    countRows: (input, columns) => countRows(asTableFiles(parquet, input), columns),
    values: (splits, rowsMax) => readValues(parquet, splits, rowsMax),
    query: (sql, tables) => querySmallTables((kind) => new FileInput(storage, sharedDirectories, { kind }), sql, tables),
    async analyze(query) {
      try {
        const { connection } = await database();
        return { ...(await analyzeWithViews(connection, query)), isRowByRow: await isRowByRow(connection, query.sql) };
      } catch (error) {
        // This host has no DuckDB, but the hosts that run the containers may.
        if (hasCode(error, 'ProgramNotFound')) return { columns: new Set(), isRowByRow: false };
        throw error;
      }
    },
    async mapRows(sql, traced) {
      const opened = await database().catch(ignoreCodes('ProgramNotFound'));
      return opened ? mapRows(opened.connection, sql, traced) : UNKNOWN_MAPPING;
    },
    async isRepeatable(queries, options) {
      const opened = await database().catch(ignoreCodes('ProgramNotFound'));
      return opened !== undefined && isRepeatable(opened.connection, queries, options);
    },
    problems: (job) => sqlProblems(job, findSentArchives, { isResolved: true }),
    async read({ format, options, ...input }, named, onFile) {
      const files = asTableFiles(new FileInput(storage, sharedDirectories, { kind: format }), input, onFile);
      try {
        if (format === 'parquet') {
          await mkdir(scratch, { recursive: true });
          return await inferParquetSchema((await database()).connection, files, scratch);
        }
        return await inferTable(files, format, named, options);
      } catch (error) {
        // The instances will report the error if they lack DuckDB too.
        if (hasCode(error, 'ProgramNotFound')) return { columns: [] };
        throw error;
      }
    },
  };
}
