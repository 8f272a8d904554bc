/**
 * The stages that read and write the call cache (reuse/call-cache.ts). They run among those of key-stages.ts:
 *
 *     <task>.recover   a segment of the calls that failed runs have finished
 *     <task>.hits      the changed keys that the cache knows
 *     <task>.segments  the segments that have their rows
 *     <task>.restore   these rows
 *     <task>.misses    the other changed keys, which the function gets
 *     <task>.store     a segment of the new results
 *     <task>.adopt     a segment of the earlier table's results, if the cache lacks them
 *     <task>.merge     one segment in place of several small ones
 *
 * A segment has the function's columns, after those of `SEGMENT_COLUMNS`. A key without rows has one row of nulls.
 */

import { quoted } from '../../../base/sql-quote.ts';
import { withoutUndefined } from '../../../base/without-undefined.ts';
import type { TableColumn } from '../../../datasets/contract.ts';
import type { SegmentTag, TypedName } from '../../cache-contract.ts';
import type { FunctionProgram } from '../../contract.ts';
import type { Task } from '../document/job.ts';
import {
  callsStage,
  contentSql,
  DIGEST_SQL,
  hasKeyColumns,
  type KeyColumns,
  type KeyStep,
  keyedRowsSql,
  keySql,
  keysSql,
  queryStage,
  stageNameOf,
} from './key-stages.ts';

const CONTENT = '_feitian_content';
/** Names a result. If a content has several, the greatest name counts. */
const RESULT = '_feitian_result';
const SEGMENT = '_feitian_segment';
/** `row`, `empty` or `rejected`. */
const STATE = '_feitian_state';

export const SEGMENT_COLUMNS: TableColumn[] = [
  { name: CONTENT, type: 'UUID' },
  { name: RESULT, type: 'VARCHAR' },
  { name: SEGMENT, type: 'VARCHAR' },
  { name: STATE, type: 'VARCHAR' },
];

/**
 * The rows of a segment.
 * @param keys a relation with the columns `key`, `content` and `is_rejected`
 * @param output the function's rows for these keys, and their columns. These lack the key only if there is no row.
 */
export function segmentSql(
  tag: SegmentTag,
  key: KeyColumns,
  keys: string,
  output: { rows: string; columns: readonly Pick<TypedName, 'name'>[] },
): string {
  const head = `paid.content as ${CONTENT}, ${quoted(tag.result)} as ${RESULT}, ${quoted(tag.segment)} as ${SEGMENT}`;
  const withoutRow = `case when paid.is_rejected then 'rejected' else 'empty' end`;
  if (!hasKeyColumns(key, output.columns)) return `select ${head}, ${withoutRow} as ${STATE} from ${keys} as paid`;
  // The key of a returned row borrows the name of the state, which no column of the function has.
  const returned = `(select ${keySql(key, 'given')} as ${STATE}, given.* from ${output.rows} as given)`;
  return `select ${head}, case when returned.${STATE} is null then ${withoutRow} else 'row' end as ${STATE}, returned.* exclude (${STATE})
    from ${keys} as paid left join ${returned} as returned on returned.${STATE} = paid.key`;
}

/** It starts the function's process, since only that can read a journal, but makes no call. @param given the path of its `GivenJournals` */
export function recoverStage(task: Task, key: KeyColumns, given: string, instances: number): Task {
  const names = key.map(({ name }) => name);
  const calls = callsStage(task, names, 0);
  const { input: _input, ...inputs } = calls.inputs;
  const { batchRows: _rows, ...program } = calls.program as FunctionProgram;
  const unused = { needs: undefined, isBatched: undefined, mayFail: undefined, uses: undefined, callIntervalsMs: undefined };
  return withoutUndefined({
    ...calls,
    ...unused,
    name: stageNameOf(task.name, 'recover'),
    program: { ...program, recovers: given },
    inputs,
    instances,
  }) as Task;
}

export function hitsStage(task: Task): Task {
  // With `arg_max`, one instance would fetch all columns of the cache.
  const sql = `select content, unnest(max({is_paid: ${STATE} <> 'rejected', result: ${RESULT}, segment: ${SEGMENT}, state: ${STATE}}))
    from changes join cache on content = ${CONTENT} group by content`;
  return queryStage(task, 'hits', 'changes', sql, ['changes', 'cache']);
}

export const segmentsStage = (task: Task): Task =>
  queryStage(task, 'segments', 'hits', `select distinct segment from hits where state = 'row'`, ['hits']);

export function restoreStage(task: Task): Task {
  const sql = `select cache.* exclude (${SEGMENT_COLUMNS.map(({ name }) => name).join(', ')})
    from cache semi join hits on ${CONTENT} = hits.content and ${RESULT} = hits.result and ${SEGMENT} = hits.segment where ${STATE} = 'row'`;
  return queryStage(task, 'restore', 'segments', sql, ['cache', 'hits']);
}

export function missesStage(task: Task, after: KeyStep): Task {
  const sql = `select changes.*, state is not null as was_rejected
    from changes left join hits using (content) where state is null or state = 'rejected' order by key`;
  return queryStage(task, 'misses', after, sql, ['changes', 'hits']);
}

/** The table `called` is the function's input. A key that is rejected again adds nothing. */
export function storeStage(
  task: Task,
  after: KeyStep,
  tag: SegmentTag,
  key: KeyColumns,
  tables: Record<'called' | 'calls', readonly TypedName[]>,
): Task {
  const isRepeated = tables.called.some(({ name }) => name === 'was_rejected') ? 'is_rejected and was_rejected' : 'false';
  const keys = `(select key, content, key in (select name from rejected) as is_rejected from called where not (${isRepeated}))`;
  const sql = segmentSql(tag, key, keys, { rows: 'calls', columns: tables.calls });
  return queryStage(task, 'store', after, sql, ['called', 'rejected', ...(hasKeyColumns(key, tables.calls) ? ['calls'] : [])]);
}

export function adoptStage(
  task: Task,
  after: KeyStep,
  tag: SegmentTag,
  key: KeyColumns,
  tables: Record<'input' | 'earlier', readonly TableColumn[]>,
): Task {
  const keys = `(select key, ${contentSql(tables.input)} as content, false as is_rejected
    from ${keyedRowsSql(key, tables.input)} as keyed where keyed.key in ${keysSql(true)} group by key)`;
  const sql = segmentSql(tag, key, keys, { rows: 'earlier', columns: tables.earlier });
  return queryStage(task, 'adopt', after, sql, ['input', 'keys', ...(hasKeyColumns(key, tables.earlier) ? ['earlier'] : [])]);
}

export const mergeStage = (task: Task, after: KeyStep, { segment }: SegmentTag): Task =>
  queryStage(task, 'merge', after, `select * replace (${quoted(segment)} as ${SEGMENT}) from cache`, ['cache']);

/** For a forecast: what the stages up to `misses` would find, as one row. */
export const countKeysSql = (key: KeyColumns, columns: readonly TableColumn[]): string =>
  `with present as (select key, ${DIGEST_SQL} as digest, ${contentSql(columns)} as content from ${keyedRowsSql(key, columns)} group by key)
  select (select count(*) from present) as keys, count(*) as called
  from present anti join earlier using (key, digest) anti join (from cache where ${STATE} <> 'rejected') on content = ${CONTENT}`;
