/**
 * A query with `cache.by` runs as stages, each planned when the one before is done (keyed-query-contract.ts):
 *
 *     <task>.keys    the keys of the rows in which its keyed inputs have changed
 *     <task>.new     the query, on the rows of these keys. It fails if its result disproves the key
 *     <task>.nulls   the query's rows with a null in their key, if a change can reach them
 *     <task>         the earlier result without these keys, and the new rows
 *
 * If a SQL table has the earlier result, `<task>.merge` removes the changed keys from it, and `<task>` only lists its files.
 */

import { quoted, quotedName } from '../../../base/sql-quote.ts';
import type { TableColumn } from '../../../datasets/contract.ts';
import type { TypedName } from '../../cache-contract.ts';
import type { CheckedKey } from '../../keyed-query-contract.ts';
import type { SqlProgram } from '../../query-contract.ts';
import { helperOf } from '../document/helper-task.ts';
import type { Task } from '../document/job.ts';
import { givenTables } from './key-stages.ts';

export const ROW_STAGES = ['new', 'nulls'] as const;
export type RowStage = (typeof ROW_STAGES)[number];
type QueryStage = RowStage | 'keys';

export const queryStageName = (task: string, stage: QueryStage): string => `${task}.${stage}`;

/** No table of a query has such a name. */
export const CHANGED_KEYS = 'changed/keys';
const RESULT = 'query/result';
const BASELINE = 'query/baseline';

/** In the stage `new`, a view takes the name of each keyed input, whose whole table gets another. */
export const wholeNameOf = ({ inputs }: Pick<CheckedKey, 'inputs'>, table: string): string =>
  Object.hasOwn(inputs, table) ? `whole/${table}` : table;

/** The text of each key with a null. */
export const NULL_KEY = 'null';

/** Equal values of a key's types have one text, which casts back to them. `key` is the text of `keyTextSql`. */
export const changedKeyColumns = (key: readonly TypedName[]): TableColumn[] =>
  [...key.map((_, i) => `k${i}`), 'key'].map((name) => ({ name, type: 'VARCHAR' }));

/** One text for the values of these expressions. */
export function keyTextSql(values: readonly string[]): string {
  const parts = values.map((value) => `strlen(cast(${value} as varchar)) || ':' || cast(${value} as varchar)`);
  return `coalesce(${parts.join(' || ')}, '${NULL_KEY}')`;
}

const columnsOf = (columns: readonly Pick<TypedName, 'name'>[]): string[] => columns.map(({ name }) => `own.${quotedName(name)}`);
const rowsOf = (table: string, columns: readonly TypedName[]): string => `select ${columnsOf(columns)} from ${quotedName(table)} as own`;
const hasNullSql = (key: readonly TypedName[]): string =>
  `(${columnsOf(key)
    .map((value) => `${value} is null`)
    .join(' or ')})`;

function joinWithKeys(kind: 'semi' | 'anti' | 'left', key: readonly TypedName[], keys = quotedName(CHANGED_KEYS)): string {
  const conditions = columnsOf(key).map((value, i) => `${value} = cast(changed.k${i} as ${key[i]!.type})`);
  return `${kind} join ${keys} as changed on ${conditions.join(' and ')}`;
}

/** Selects `values` from the rows that have one of the changed `keys`, of which a null may be one. */
export function changedRowsSql(values: string, rows: string, key: readonly TypedName[], keys: string): string {
  const select = `select ${values} from ${rows} as own`;
  const hasNulls = `exists (from ${keys} as changed where changed.key = '${NULL_KEY}')`;
  return `${select} ${joinWithKeys('semi', key, keys)} union all ${select} where ${hasNullSql(key)} and ${hasNulls}`;
}

function stageOf(task: Task, name: string, program: SqlProgram, tables: readonly string[], after: readonly QueryStage[]): Task {
  const { resources } = task;
  const needs = after.map((stage) => queryStageName(task.name, stage));
  const own = { name, resources, needs, inputs: givenTables(tables), isSelfContained: true } as const;
  return helperOf(task, { ...own, program: { ...program, kind: 'sql' }, output: { kind: 'table' } });
}

const withResult = ({ sql, views = [] }: SqlProgram): NonNullable<SqlProgram['views']> => [...views, { name: RESULT, query: sql }];

export const keysStageOf = (task: Task): Task => stageOf(task, queryStageName(task.name, 'keys'), { sql: '' }, [], []);

/**
 * The condition that keeps the result's rows with a changed key. Any other key has got no rows of the keyed inputs, so it must have only the rows that
 * the query gives without them. Otherwise the condition raises an error.
 */
function isAskedForSql({ key, columns, inputs, baseline }: CheckedKey): string {
  const hash = `hash(${columnsOf(columns)})`;
  const expected = [
    ...(Object.values(inputs).some(({ reachesNulls }) => reachesNulls) ? [hasNullSql(key)] : []),
    ...(baseline ? [`${hash} in (select ${hash} from ${quotedName(BASELINE)} as own)`] : []),
  ];
  const values = columnsOf(key).map((value) => `coalesce(cast(${value} as varchar), '${NULL_KEY}')`);
  const message = `${quoted('"cache.by" does not hold: other keys have given a row for the key ')} || concat_ws(', ', ${values})`;
  const dropped = expected.map((condition) => `when ${condition} then false`).join(' ');
  return `case when changed.key is not null then true ${dropped} else error(${message}) end`;
}

/**
 * Each keyed input becomes a view of its rows with a changed key.
 * @param tables the columns of all inputs
 */
export function newStage(task: Task, query: SqlProgram, checked: CheckedKey, tables: Record<string, TypedName[]>): Task {
  const { key, columns, inputs, baseline } = checked;
  const views = Object.entries(inputs).map(([name, input]) => {
    const ownKey = input.key.map((column, i) => ({ name: column, type: key[i]!.type }));
    return { name, query: `${rowsOf(wholeNameOf({ inputs }, name), tables[name]!)} ${joinWithKeys('semi', ownKey)}` };
  });
  if (baseline) views.push({ name: BASELINE, query: baseline });
  const sql = `${rowsOf(RESULT, columns)} ${joinWithKeys('left', key)} where ${isAskedForSql(checked)}`;
  const program = { sql, views: [...views, ...withResult(query)] };
  const names = Object.keys(tables).map((name) => wholeNameOf({ inputs }, name));
  return stageOf(task, queryStageName(task.name, 'new'), program, [...names, CHANGED_KEYS], ['keys']);
}

export function nullsStage(task: Task, query: SqlProgram, { key, columns }: CheckedKey, tables: readonly string[]): Task {
  const program = { sql: `${rowsOf(RESULT, columns)} where ${hasNullSql(key)}`, views: withResult(query) };
  return stageOf(task, queryStageName(task.name, 'nulls'), program, tables, ['keys']);
}

/** It reads the tables `earlier` and `CHANGED_KEYS`, and `added` with the rows of the stages that have run. */
export function resultStage(task: Task, { key, columns }: CheckedKey, stages: readonly RowStage[]): Task {
  const withoutNulls = stages.includes('nulls') ? ` where not ${hasNullSql(key)}` : '';
  const sql = `${rowsOf('earlier', columns)} ${joinWithKeys('anti', key)}${withoutNulls} union all ${rowsOf('added', columns)}`;
  return { ...stageOf(task, task.name, { sql }, ['earlier', CHANGED_KEYS, 'added'], stages), output: task.output };
}

/** The last stage if no attempt of it has to run. */
export const listingStage = (task: Task, after: readonly QueryStage[]): Task => ({
  ...stageOf(task, task.name, { sql: '' }, [], after),
  output: task.output,
});
