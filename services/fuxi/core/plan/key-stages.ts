/**
 * A function with `cache.by` runs as stages, each planned when the one before is done:
 *
 *     <task>.keys      a digest of each key's rows, and whether the earlier run had the same
 *     <task>.changes   the rows of the other keys, as one list for each key, so that no split or batch divides a key
 *     <task>.calls     the function, for those keys whose results are not in the call cache (cache-stages.ts)
 *     <task>.known     the digests without the rejected keys, if there are any
 *     <task>           the earlier output of the unchanged keys, and the output of the calls
 *
 * The digests are kept with the task's table, and the next run reads both. If that table is large and few keys have changed, its files are *carried*
 * into the new table (carried-files.ts). `<task>` then only lists them, after these stages:
 *
 *     <task>.stale     the earlier keys that have changed or are gone
 *     <task>.mark      a deletion vector for each file with such keys
 *     <task>.new       the output of the calls
 *     <task>.rest      the earlier output of the unchanged keys, from the files that are not carried
 */

import { quoted, quotedName } from '../../../base/sql-quote.ts';
import { withoutUndefined } from '../../../base/without-undefined.ts';
import type { TableColumn } from '../../../datasets/contract.ts';
import { type FunctionProgram, outputsOf } from '../../contract.ts';
import { rowTextSql } from '../columns/row-text.ts';
import { helperQueryOf } from '../document/helper-task.ts';
import { asInputs } from '../document/inputs.ts';
import type { OneDestination, TableSource, Task } from '../document/job.ts';
import { failuresAllowed } from '../task-master/task-limits.ts';
import type { TaskOutcome, TaskTable } from './planned-job.ts';

/** In their order. */
const KEY_STEPS = [
  ...(['recover', 'keys', 'changes', 'hits', 'segments', 'restore', 'misses', 'calls', 'known', 'store', 'adopt', 'merge'] as const),
  ...(['stale', 'mark', 'new', 'rest', 'join'] as const),
] as const;
export type KeyStep = (typeof KEY_STEPS)[number];

export interface KeyStepRequest {
  step: KeyStep;
  /** The tables of the steps that have run, with their numbers of rows, and the files that the calls have read. */
  done: Partial<Record<KeyStep, TaskTable & Pick<TaskOutcome, 'used'> & { rows: number }>>;
  /** Set if the task's plan has steps of the call cache. */
  usesCache?: true;
}

export const lastStep = ({ done }: KeyStepRequest): KeyStep => KEY_STEPS.findLast((step) => done[step])!;

/** The step whose table has the keys that the function gets. */
export const calledStep = ({ done }: Pick<KeyStepRequest, 'done'>): KeyStep => (done.misses ? 'misses' : 'changes');

export type KeyColumns = readonly Pick<TableColumn, 'name' | 'type'>[];

export const DIGEST_COLUMNS: TableColumn[] = [
  { name: 'key', type: 'VARCHAR' },
  { name: 'digest', type: 'UBIGINT' },
  { name: 'is_known', type: 'BOOLEAN' },
];

/** A runner holds the size of each of its instance's keys in memory. */
const CALLS_SPLIT_BYTES = 16 << 20;

/** Equal values of these types have one text, and come back from a function as they went in. */
const KEY_TYPE =
  /^(BOOLEAN|U?(TINYINT|SMALLINT|INTEGER|BIGINT|HUGEINT)|DECIMAL\([\d, ]+\)|VARCHAR|ENUM\(.*\)|UUID|DATE|TIMESTAMP( WITH TIME ZONE)?)$/s;

export const stageNameOf = (task: string, step: KeyStep): string => (step === 'join' ? task : `${task}.${step}`);

/** What a user asks of a task holds for the stage that calls its function too. */
export const isOrCalls = (name: string, task: string): boolean => name === task || name === stageNameOf(task, 'calls');

/** The columns that `cache.by` names, or why they can't be a key. */
export function findKeyColumns(
  by: readonly string[],
  columns: readonly TableColumn[],
  of: 'input' | 'result' = 'input',
): KeyColumns | string {
  const found: KeyColumns[number][] = [];
  for (const name of by) {
    const column = columns.find((each) => each.name.toLowerCase() === name.toLowerCase());
    if (!column) return `its ${of} has no column "${name}"; the columns are ${columns.map((each) => each.name).join(', ')}`;
    if (!KEY_TYPE.test(column.type))
      return `the column "${column.name}" has the type ${column.type}; a key consists of integers, decimals, texts, booleans, UUIDs, dates or timestamps in microseconds`;
    if (!found.some((each) => each.name === column.name)) found.push({ name: column.name, type: column.type });
  }
  return found;
}

const structOf = (fields: [name: string, value: string][]): string =>
  `struct_pack(${fields.map(([name, value]) => `${quotedName(name)} := ${value}`).join(', ')})`;

/** A key as text, such as `{'id': 5}`. A function may return it in another type, as pandas does for integers with nulls. */
export const keySql = (key: KeyColumns, table: string): string =>
  `cast(${structOf(key.map(({ name, type }) => [name, `try_cast(${table}.${quotedName(name)} as ${type})`]))} as varchar)`;

export const keyedRowsSql = (key: KeyColumns, columns: readonly TableColumn[]): string =>
  `(select ${keySql(key, 'input')} as key, ${structOf(columns.map(({ name }) => [name, `input.${quotedName(name)}`]))} as fields from input)`;

/** An aggregate of `keyedRowsSql`, which is quick enough for all keys. The sum of the rows' hashes does not depend on their order. */
export const DIGEST_SQL = `cast(sum(md5_number_lower(cast(fields as varchar))) % ${2n ** 64n} as ubigint)`;

/**
 * Another one, by which the call cache finds a key's result. It sums 128 bits of each row's hash, because a list of the rows could not spill to disk.
 * The least hash is a part of it, so that no choice of rows gets the result of another key.
 */
export function contentSql(columns: readonly TableColumn[]): string {
  const hash = `sha256(${rowTextSql('fields', columns)})`;
  const wordAt = (start: number): string => `cast('0x' || substr(${hash}, ${start}, 16) as ubigint)`;
  const high = wordAt(1);
  const low = wordAt(17);
  return `cast(left(sha256(concat_ws(' ', count(*), min(${high}), sum(${high}), sum(${low}))), 32) as uuid)`;
}

export const keysSql = (isKnown: boolean): string => `(select keys.key from keys where keys.is_known = ${isKnown})`;

/** The planner gives the stage these files itself. */
const given = (name: string, splitBytes?: number): TableSource => ({
  kind: 'files',
  files: [{ filePattern: name, ...(splitBytes && { splitBytes }) }],
});

export const givenTables = (names: readonly string[]): Task['inputs'] =>
  asInputs(Object.fromEntries(names.map((name) => [name, given(name)])));

export function queryStage(task: Task, step: KeyStep, after: KeyStep | undefined, sql: string, tables: string[]): Task {
  const { package: _package, programs: _programs, ...stage } = helperQueryOf(task, stageNameOf(task.name, step), sql);
  return {
    ...stage,
    isSelfContained: true,
    inputs: givenTables(tables),
    output: { kind: 'table' },
    ...(after && { needs: [stageNameOf(task.name, after)] }),
  };
}

export function keysStage(task: Task, after: KeyStep | undefined, key: KeyColumns, columns: readonly TableColumn[]): Task {
  const sql = `select present.key, present.digest, earlier.key is not null as is_known
    from (select key, ${DIGEST_SQL} as digest from ${keyedRowsSql(key, columns)} group by key) as present
    left join earlier on present.key = earlier.key and present.digest = earlier.digest`;
  return queryStage(task, 'keys', after, sql, ['input', 'earlier']);
}

export function changesStage(task: Task, key: KeyColumns, columns: readonly TableColumn[]): Task {
  const sql = `select key, cast(sum(strlen(cast(fields as varchar))) as bigint) as size, list_sort(list(fields)) as members,
      ${contentSql(columns)} as content
    from ${keyedRowsSql(key, columns)} as keyed where keyed.key in ${keysSql(false)} group by key order by key`;
  return queryStage(task, 'changes', 'keys', sql, ['input', 'keys']);
}

/** @param keys the number of all keys, to which a share in `mayFail` refers as it does in a run from nothing */
export function callsStage(task: Task, key: readonly string[], keys: number, after: KeyStep = 'changes'): Task {
  const { load: _load, isResult: _result, checks: _checks, afterChecks: _after, ...settings } = task;
  return withoutUndefined({
    ...settings,
    name: stageNameOf(task.name, 'calls'),
    program: { ...(task.program as FunctionProgram), key: [...key] },
    inputs: { ...task.inputs, ...asInputs({ input: given('changes', CALLS_SPLIT_BYTES) }) },
    output: { kind: 'table' },
    needs: [stageNameOf(task.name, after)],
    mayFail: failuresAllowed(task.mayFail, keys) || undefined,
  }) as Task;
}

export const knownStage = (task: Task): Task =>
  queryStage(task, 'known', 'calls', 'select * from keys where keys.key not in (select name from rejected)', ['keys', 'rejected']);

export const staleStage = (task: Task, after: KeyStep): Task =>
  queryStage(task, 'stale', after, `select key from earlier where earlier.key not in ${keysSql(true)}`, ['earlier', 'keys']);

/** A stage whose work is no query. */
export const bareStage = (task: Task, step: KeyStep, after: KeyStep): Task => queryStage(task, step, after, '', []);

export const hasKeyColumns = (key: KeyColumns, columns: readonly Pick<TableColumn, 'name'>[]): boolean =>
  key.every(({ name }) => columns.some((column) => column.name === name));

export type JoinStep = 'new' | 'rest' | 'join';

/** @param columns those of the earlier output and of the calls together. They lack the key only if there is no row. */
export function joinStage(task: Task, step: JoinStep, after: KeyStep, key: KeyColumns, columns: readonly TableColumn[]): Task {
  const unknown = `error(${quoted('the function has returned a key that its input lacks: ')} || ${keySql(key, 'calls')})`;
  const queries = {
    ...(step !== 'new' && { earlier: `select * from earlier where ${keySql(key, 'earlier')} in ${keysSql(true)}` }),
    ...(step !== 'rest' && {
      calls: `select * from calls where case when ${keySql(key, 'calls')} in ${keysSql(false)} then true else ${unknown} end`,
    }),
  };
  const stage = hasKeyColumns(key, columns)
    ? queryStage(task, step, after, Object.values(queries).join(' union all '), [...Object.keys(queries), 'keys'])
    : queryStage(task, step, after, 'from calls', ['calls']);
  if (step !== 'join') return stage;
  const outputs = outputsOf<OneDestination>(task.output).map(
    (one): OneDestination => (one.kind === 'files' ? { ...one, parts: true } : one),
  );
  return { ...stage, output: outputs.length === 1 ? outputs[0]! : { kind: 'several', outputs } };
}
