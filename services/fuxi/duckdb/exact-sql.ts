/**
 * Finds SQL that means what a view or a macro means.
 *
 * DuckDB keeps only the syntax tree, and the SQL that it prints of that can be another query: the DOUBLE 1e-2 becomes the DECIMAL 0.01, which rounds
 * otherwise. So a text counts only if it has the same plan as the view.
 */

import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { nodesIn } from '../../datasets/duckdb/syntax-tree.ts';
import { FuxiError } from '../contract.ts';
import { type Namespace, splitViewStatement, sqlTokens, type TableLocation } from '../duckdb-contract.ts';
import type { LeftRelation } from './list-database.ts';
import { nameSql, namespaceSql, select } from './sql-steps.ts';

/** The plan before it is optimised, as JSON without positions. Undefined if the query can't be bound, or its plan can't be serialised. */
export async function planOf(connection: DuckDBConnection, query: string): Promise<string | undefined> {
  const [found] = await select<{ plan: string }>(connection, `select json_serialize_plan(${quoted(query)}) as plan`);
  return found!.plan.startsWith('{"error":true') ? undefined : found!.plan.replace(/"query_location":\d+/g, '"query_location":0');
}

/** The tables that a plan reads. */
export const tablesIn = (plan: string): TableLocation[] =>
  nodesIn(JSON.parse(plan))
    .filter((node) => typeof node.table === 'string' && typeof node.catalog === 'string')
    .map(({ catalog, schema, table }) => ({ database: String(catalog), schema: String(schema), table: String(table) }));

interface Constant {
  type: { id: string; type_info: { scale: number } | null };
  value: unknown;
}

function constantsIn(plan: string, type: 'DOUBLE' | 'DECIMAL'): Set<number> {
  const constants = nodesIn(JSON.parse(plan)).filter((node) => node.is_null === false) as unknown as Constant[];
  const ofType = constants.filter((constant) => constant.type.id === type);
  return new Set(
    ofType.map((constant) => Math.abs(Number(`${constant.value}e-${constant.type.type_info?.scale ?? 0}`) || Number(constant.value))),
  );
}

const decimalsIn = (sql: string) => sqlTokens(sql).filter(({ kind, text }) => kind === 'number' && /^\d+\.\d+$/.test(text));

/** Gives an exponent to the printed numbers that the plan has as a DOUBLE. */
function withExponents(sql: string, plan: string): string {
  const doubles = constantsIn(plan, 'DOUBLE');
  const ends = decimalsIn(sql).flatMap(({ text, end }) => (doubles.has(Number(text)) ? end : []));
  return [0, ...ends].map((start, i) => sql.slice(start, ends[i])).join('e0');
}

/** The statement that creates a view with this query, in the form that `createsView` expects. */
export const viewStatement = ({ schema, table }: TableLocation, query: string): string =>
  `CREATE VIEW ${quotedName(schema)}.${quotedName(table)} AS ${query}`;

/**
 * @param plan that of the view
 * @param written statements that may have created it
 * @returns the first statement that has that plan
 */
export async function exactViewStatement(
  connection: DuckDBConnection,
  view: LeftRelation,
  plan: string,
  written: readonly string[],
): Promise<string | undefined> {
  const printed = view.statements[0]!;
  // A view finds the tables of its own schema without their qualifier.
  await connection.run(`use ${namespaceSql(view)}`);
  try {
    for (const statement of new Set([...written, printed, withExponents(printed, plan)])) {
      const { columnList, query } = splitViewStatement(statement);
      if (plan === (await planOf(connection, `from (${query}) as ${quotedName(view.table)} ${columnList}`))) return statement;
    }
    return undefined;
  } finally {
    await connection.run('use memory.main');
  }
}

/** For a view without a plan, such as one that reads files: the first of these statements that DuckDB prints like the view. */
export async function writtenViewStatement(
  connection: DuckDBConnection,
  view: LeftRelation,
  written: readonly string[],
): Promise<string | undefined> {
  const printed = splitViewStatement(view.statements[0]!);
  for (const statement of written) {
    const { columnList, query } = splitViewStatement(statement);
    const [found] = await select<{ sql: string }>(
      connection,
      `select try(json_deserialize_sql(json_serialize_sql(${quoted(query)}))) as sql`,
    );
    if (found!.sql === printed.query && columnList === printed.columnList) return statement;
  }
  return undefined;
}

interface Macro extends Namespace {
  name: string;
  isTable: boolean;
  parameters: string[];
  definition: string;
}

/** DuckDB has a plan only for a call. Most macros take one of these for each parameter. */
const ARGUMENTS = ['1', "'1'", "date '2000-01-01'", '[1]'];
const CALLS_TRIED_MAX = 256;

async function planOfMacro(connection: DuckDBConnection, macro: Macro): Promise<string | undefined> {
  const name = nameSql({ ...macro, table: macro.name });
  const calls = Math.min(CALLS_TRIED_MAX, ARGUMENTS.length ** macro.parameters.length);
  for (let call = 0; call < calls; call++) {
    const values = macro.parameters.map((_, i) => ARGUMENTS[Math.floor(call / ARGUMENTS.length ** i) % ARGUMENTS.length]);
    const plan = await planOf(connection, `${macro.isTable ? 'from' : 'select'} ${name}(${values.join(', ')})`);
    if (plan) return plan;
  }
  return undefined;
}

/** @param sql creates the macros of `database`, as DuckDB prints them. Errors: InvalidJob. */
export async function withExactMacros(connection: DuckDBConnection, database: string, sql: string): Promise<string> {
  const macros = await select<Macro>(
    connection,
    `select database_name as database, schema_name as schema, function_name as name, function_type = 'table_macro' as "isTable", parameters,
      macro_definition as definition from duckdb_functions() where database_name = ${quoted(database)} and macro_definition is not null`,
  );
  await connection.run(`use ${namespaceSql({ database, schema: 'main' })}`);
  let exactSql = sql;
  for (const macro of macros.filter(({ definition }) => decimalsIn(definition).length > 0)) {
    const plan = await planOfMacro(connection, macro);
    const exact = plan && withExponents(macro.definition, plan);
    if (!plan || !exact || exact === macro.definition) continue;
    const doubles = constantsIn(plan, 'DOUBLE');
    const decimals = constantsIn(plan, 'DECIMAL');
    const both = decimalsIn(macro.definition).find(({ text }) => doubles.has(Number(text)) && decimals.has(Number(text)));
    if (both)
      throw new FuxiError(
        'InvalidJob',
        `the macro ${macro.name} has ${both.text} with and without an exponent, which DuckDB can't keep apart for the next run; write the first as ${both.text}::double`,
      );
    const start = exactSql.indexOf(
      macro.definition,
      exactSql.search(new RegExp(`CREATE MACRO [^(]*\\b${macro.name.replace(/\W/g, '.')}"?\\s*\\(`)),
    );
    if (start >= 0) exactSql = exactSql.slice(0, start) + exact + exactSql.slice(start + macro.definition.length);
  }
  await connection.run('use memory.main');
  return exactSql;
}
