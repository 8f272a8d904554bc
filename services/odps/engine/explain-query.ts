/**
 * Answers `explain` with what a query reads, whether it runs in this service or as a job, and DuckDB's plan. To plan, DuckDB needs the query's
 * tables: `query.plan()` creates them empty, and for `explain analyze`, `query.fill()` fetches their rows. `takeTurn` waits for a free thread.
 */
import type { DuckDBValue } from '@duckdb/node-api';
import { formatBytes, quantity } from '../../base/units.ts';
import type { QueryPlan } from '../../fuxi/query-contract.ts';
import { SqlError } from '../contract.ts';
import { estimateTime } from '../core/estimate-time.ts';
import { type PlanStep, planLines } from '../core/plan-lines.ts';
import type { Explanation } from '../core/read-explain.ts';
import type { ResultColumn } from '../session-contract.ts';
import { describeStages } from '../stages/describe-stages.ts';
import { bytesRead, type NeededByTable } from './fill-tables.ts';
import type { OpenQuery, QueryServices } from './open-query.ts';
import { bytesOf, type QueryTable } from './open-source.ts';
import { interruptibly, RESULT_TABLE } from './run-query.ts';
import { takeTurn } from './turns.ts';
import { typesOfValues } from './types-of-values.ts';

export async function planColumns(): Promise<ResultColumn[]> {
  const { VARCHAR } = await import('@duckdb/node-api'); // cheap: the query has already loaded DuckDB
  return [{ name: 'QUERY PLAN', type: VARCHAR }];
}

/** Stores the output of `explain` in RESULT_TABLE, like `runQuery`. `explain analyze` also runs the query and shows measurements. */
export async function explainQuery(
  query: OpenQuery,
  { isAnalyzed }: Explanation,
  { stages }: Pick<QueryServices, 'stages'>,
  values: readonly DuckDBValue[],
  signal: AbortSignal,
): Promise<void> {
  const { connection, sql, tables } = query;
  const lines = await interruptibly(query, signal, async () => {
    const quotaError = await query.overLimit();
    const runsInService = query.functions.length === 0 && (await query.size()) === 'small';
    if (quotaError && isAnalyzed) throw quotaError;
    if (!runsInService && isAnalyzed)
      throw new SqlError('TooLarge', `"explain analyze" runs a query in this service, but ${await whyJob(query)}`, HINT);
    const needed = await query.needed();
    const summary = tables.map((table) => `reads ${table.name}: ${describeRead(table, needed)}`);
    if (quotaError) summary.push(`may not run: ${quotaError.reason}`);
    else if (runsInService) summary.push('runs in this service', ...(isAnalyzed ? [] : [estimateOf(query, needed)]));
    else {
      const { plan, notes } = await stages.describe(query);
      const where = plan.partitions === 1 ? 'one task beside the data' : 'a job on many nodes';
      summary.push(`runs as ${where}: ${await whyJob(query)}`, ...describeStages(plan), ...notes, estimateOf(query, needed, plan));
    }
    const startedMs = performance.now();
    await (isAnalyzed ? query.fill() : query.plan());
    const filledMs = performance.now();
    const types = await typesOfValues(values);
    const options = isAnalyzed ? 'analyze, format json' : 'format json';
    const answer = await takeTurn(signal, () => connection.runAndReadAll(`explain (${options}) ${sql}`, [...values], types));
    const seconds = (ms: number): string => `${(ms / 1000).toFixed(3)} s`;
    if (isAnalyzed)
      summary.push(`took ${seconds(filledMs - startedMs)} to get the rows, and then ${seconds(performance.now() - filledMs)}`);
    const plan = JSON.parse(String(answer.getRows()[0]![1])) as PlanStep | PlanStep[];
    return [...summary, '', ...planLines(Array.isArray(plan) ? plan : plan.children)];
  });
  await connection.run(`create temp table ${RESULT_TABLE} as select unnest(string_split($1, chr(10))) as "QUERY PLAN"`, [lines.join('\n')]);
}

const whyJob = async (query: OpenQuery): Promise<string> =>
  query.functions.length > 0
    ? 'it calls user-defined functions'
    : `it reads ${formatBytes(await query.bytes())}, which is too much for this service`;

function estimateOf({ tables }: OpenQuery, needed: NeededByTable, plan?: QueryPlan): string {
  const read = tables.map((table) => ({ format: table.source.format, bytes: bytesRead([table], needed) }));
  return estimateTime(read, plan);
}

const HINT = { details: { hint: 'Use "explain" alone. The Temporal Web UI shows how long each stage of a large query took.' } };

function describeRead(table: QueryTable, needed: NeededByTable): string {
  if (table.otsItems !== undefined) return `${formatBytes(bytesOf(table))} in ${quantity(table.otsItems, 'item')}`;
  const { files, sizes, skipped } = table.source;
  const parts = needed.get(table.name);
  if (!parts) return `${formatBytes(bytesOf(table))} in ${quantity(files.length - skipped.size, 'file')}`;
  const all = sizes.reduce((sum, size) => sum + size, 0);
  const used = new Set(parts.rowGroups.map(({ file }) => file)).size;
  return `${formatBytes(parts.bytes)} of ${formatBytes(all)}, in ${quantity(parts.rowGroups.length, 'row group')} of ${used} of ${quantity(files.length, 'file')}`;
}
