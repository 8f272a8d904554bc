/**
 * Plans queries over *stand-ins*: empty Parquet files with the columns of the real tables. Only scans of Parquet can be described, and they can be told how many rows to
 * expect, on which the order of joins depends. A file without row groups tells nothing about values. So DuckDB can't conclude from it that a condition is never true.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { messageOf } from '../../base/errors.ts';
import { type Planner, quoted, quotedName } from '../../datasets/client.ts';
import type { TableColumn } from '../../datasets/contract.ts';
import type { StageRead } from '../../fuxi/query-contract.ts';
import type { ResultColumn } from '../session-contract.ts';
import { type SplitQuery, splitPlan, wholeQuery } from './split-plan.ts';

export interface TableToPlan {
  /** As the SQL names it. */
  name: string;
  /** As the stages will get them. */
  columns: readonly Pick<TableColumn, 'name' | 'type'>[];
  /** About how many there are. */
  rows: number;
  /** Each instance reads all of it. Otherwise it is shared out. */
  isSmall: boolean;
}

export interface QueryToPlan {
  sql: string;
  tables: readonly TableToPlan[];
  /** How many instances share the work. */
  partitions: number;
  /** The functions of users that it calls. The planner knows them. */
  functions?: readonly string[];
  /** One instance gives all of the result. */
  hasOneEnd?: boolean;
}

export interface PlannedStages extends SplitQuery {
  /** Of the result. */
  columns: ResultColumn[];
}

export async function planStages(planner: Planner, query: QueryToPlan): Promise<PlannedStages> {
  const directory = await mkdtemp(join(planner.directory, 'plan-'));
  const [connection, checking] = [await planner.connect(), await planner.connect()];
  try {
    const standIns = new Map<string, StandIn>();
    for (const table of query.tables) {
      const standIn = await makeStandIn(connection, table, join(directory, `${standIns.size}.parquet`));
      standIns.set(table.name, standIn);
      await connection.run(`create temp view ${quotedName(table.name)} as ${standIn.sql}`);
    }
    const { sql, partitions, functions = [], hasOneEnd = false } = query;
    const statement = await connection.prepare(sql);
    const columns = Array.from({ length: statement.columnCount }, (_, i) => ({
      name: statement.columnName(i),
      type: statement.columnType(i),
    }));
    const described = await connection.runAndReadAll(`select json_serialize_plan(${quoted(sql)}, optimize := true)::varchar`);
    const whole = { sql, columns: columns.map(({ name }) => name), tables: [...standIns.keys()], partitions, functions, hasOneEnd };
    const split = splitPlan(String(described.getRows()[0]![0]), {
      ...whole,
      tableOf: ({ function_data: data }) => [...standIns.values()].find(({ path }) => path === data?.files?.[0]),
    });
    const problem = await problemOf(checking, split, await typesOf(connection, sql), standIns);
    if (problem === undefined) return { ...split, columns };
    return { stages: [wholeQuery(whole)], notes: [`the whole query: one instance runs it, because ${problem}`], columns };
  } finally {
    connection.closeSync();
    checking.closeSync();
    await rm(directory, { recursive: true, force: true });
  }
}

interface StandIn extends Omit<TableToPlan, 'columns'> {
  path: string;
  sql: string;
  types: Record<string, string>;
}

async function makeStandIn(connection: DuckDBConnection, { name, columns, rows, isSmall }: TableToPlan, path: string): Promise<StandIn> {
  const empty = columns.map((column) => `null::${column.type} as ${quotedName(column.name)}`);
  await connection.run(`copy (select ${empty.join(', ')} where false) to ${quoted(path)} (format parquet)`);
  // Parquet has not all types.
  const typed = columns.map((column) => `cast(${quotedName(column.name)} as ${column.type}) as ${quotedName(column.name)}`);
  const sql = `select ${typed.join(', ')} from read_parquet(${quoted(path)}, explicit_cardinality = ${Math.max(1, Math.round(rows))})`;
  const described = await connection.runAndReadAll(`select column_name, column_type from (describe ${sql})`);
  return { name, rows, isSmall, path, sql, types: Object.fromEntries(described.getRows().map((row) => row.map(String))) };
}

/** Lets DuckDB check each stage before any of them runs. @returns what is wrong */
async function problemOf(
  connection: DuckDBConnection,
  { stages }: SplitQuery,
  types: string,
  tables: ReadonlyMap<string, StandIn>,
): Promise<string | undefined> {
  const sent = new Map<string, string>();
  try {
    for (const { name, sql, reads } of stages) {
      for (const [table, read] of Object.entries(reads)) {
        const rows = emptyRows(read, tables);
        if ('stage' in read && sent.get(read.stage) !== (await typesOf(connection, rows)))
          return `${name} reads other columns than ${read.stage} sends`;
        await connection.run(`create or replace temp view ${quotedName(table)} as ${rows}`);
      }
      sent.set(name, await typesOf(connection, sql));
    }
  } catch (error) {
    return `DuckDB refuses a stage: ${messageOf(error)}`;
  }
  const result = sent.get(stages.at(-1)!.name);
  return result === types ? undefined : `its columns would be ${result} and not ${types}`;
}

async function typesOf(connection: DuckDBConnection, sql: string): Promise<string> {
  const statement = await connection.prepare(sql);
  const types = Array.from({ length: statement.columnCount }, (_, i) => String(statement.columnType(i)));
  statement.destroySync();
  return types.join();
}

function emptyRows(read: StageRead, tables: ReadonlyMap<string, StandIn>): string {
  if ('table' in read) return tables.get(read.table)!.sql;
  return `select ${read.columns.map(({ name, type }) => `null::${type} as ${quotedName(name)}`).join(', ')} where false`;
}
