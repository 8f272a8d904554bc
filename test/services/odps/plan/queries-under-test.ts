/** Runs queries in stages over small tables, and compares the answers with DuckDB's own. */
import { deepStrictEqual } from 'node:assert';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { DuckDBInstance } from '@duckdb/node-api';
import { openPlanner, quoted, quotedName } from '../../../../services/datasets/client.ts';
import { declareFunctions } from '../../../../services/fuxi/client.ts';
import type { SqlFunction } from '../../../../services/fuxi/query-contract.ts';
import type { EvaluateRows } from '../../../../services/fuxi/sql-functions/declare-functions.ts';
import { planStages } from '../../../../services/odps/plan/plan-stages.ts';
import type { SplitQuery } from '../../../../services/odps/plan/split-plan.ts';
import { comparable } from './compare-rows.ts';
import { type Result, read, runStages, type TestTable, typedRows } from './run-stages.ts';

/** How many rows the planner expects in a table that is shared out. With few of them it makes other stages, which are also checked. */
const MANY_ROWS = 1_000_000_000;
const FEW_ROWS = 10_000;

export interface TableUnderTest {
  /** A query for each file. */
  files: readonly string[];
  /** Columns with another type than in the first file. */
  types?: Readonly<Record<string, string>>;
  /** @default whether there is only one file */
  isSmall?: boolean;
}

export interface QueriesUnderTest {
  plan(sql: string, partitions?: number): Promise<SplitQuery>;
  /** Fails if the stages give another answer than DuckDB. */
  check(sql: string, partitions?: number): Promise<SplitQuery & { result: Result }>;
  /** Fails unless the parts of the result, one after the other, have DuckDB's rows in its order. */
  checkOrder(sql: string, partitions: number): Promise<SplitQuery & { result: Result }>;
  close(): Promise<void>;
}

/** @param functions of users, which `answer` answers */
export async function openQueriesUnderTest(
  given: Readonly<Record<string, TableUnderTest>>,
  functions: readonly SqlFunction[] = [],
  answer?: EvaluateRows,
): Promise<QueriesUnderTest> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-plans-'));
  const planner = await openPlanner(directory);
  const instance = await DuckDBInstance.create(':memory:', {
    threads: '1',
    autoinstall_known_extensions: 'false',
    autoload_known_extensions: 'false',
  });
  const connection = await instance.connect();
  const stagesOnly = await instance.connect();
  await declareFunctions(planner.connection, functions);
  await declareFunctions(connection, functions, answer);
  const tables: Record<string, TestTable> = {};
  for (const [name, { files, types = {}, isSmall = files.length === 1 }] of Object.entries(given)) {
    const own = join(directory, `table-${Object.keys(tables).length}`);
    await mkdir(own);
    const paths = files.map((_, i) => join(own, `${i}.parquet`));
    for (const [i, file] of files.entries()) await connection.run(`copy (${file}) to ${quoted(paths[i]!)} (format parquet)`);
    const described = await connection.runAndReadAll(`select column_name, column_type from (describe ${files[0]})`);
    const columns = described.getRows().map(([column, type]) => ({ name: String(column), type: types[String(column)] ?? String(type) }));
    tables[name] = { files: paths, columns, isSmall };
    await connection.run(`create temp view ${quotedName(name)} as ${typedRows(paths, columns)}`);
  }
  const plan = (sql: string, partitions = 3, rows = MANY_ROWS, result?: 'many'): Promise<SplitQuery> => {
    const toPlan = Object.entries(tables).map(([name, { columns, isSmall }]) => ({ name, columns, isSmall, rows: isSmall ? 100 : rows }));
    return planStages(planner, { sql, tables: toPlan, partitions, result, functions: functions.map(({ name }) => name) });
  };
  let runs = 0;
  const run = ({ stages }: SplitQuery, partitions: number): Promise<Result> =>
    runStages(stagesOnly, stages, { tables, partitions, directory: join(directory, `run-${++runs}`) });
  return {
    plan,
    async check(sql, partitions = 3) {
      const expected = await read(connection, sql);
      const asText = (answer: Result) => ({ names: answer.names, types: answer.types, rows: comparable(answer) });
      const split = await plan(sql, partitions);
      const result = await run(split, partitions);
      deepStrictEqual({ sql, ...asText(result) }, { sql, ...asText(expected) });
      const ofFew = await plan(sql, partitions, FEW_ROWS);
      if (!isDeepStrictEqual(ofFew, split))
        deepStrictEqual({ sql, ofFewRows: asText(await run(ofFew, partitions)) }, { sql, ofFewRows: asText(expected) });
      return { ...split, result };
    },
    async checkOrder(sql, partitions) {
      const split = await plan(sql, partitions, MANY_ROWS, 'many');
      const result = await run(split, partitions);
      deepStrictEqual({ sql, rows: result.rows.map(String) }, { sql, rows: (await read(connection, sql)).rows.map(String) });
      return { ...split, result };
    },
    async close() {
      planner.close();
      connection.closeSync();
      stagesOnly.closeSync();
      instance.closeSync();
      await rm(directory, { recursive: true, force: true });
    },
  };
}
