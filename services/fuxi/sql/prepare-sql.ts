/**
 * Runs one attempt of an SQL task in DuckDB. The instance's input is the table `input`, and each side input is another table. Input and result pass
 * through local files, because DuckDB reads and writes these much faster than it exchanges rows with JavaScript.
 */

import { join } from 'node:path';
import { joinNotes, type Notes } from '../../base/notes.ts';
import { analyzeWithViews } from '../../datasets/duckdb/analyze-query.ts';
import { bindQuery, createViews } from '../../datasets/duckdb/bind-query.ts';
import { syntaxProblem } from '../../datasets/duckdb/check-query.ts';
import type { QueryMismatch } from '../../datasets/duckdb/needed-types.ts';
import { outOfMemory } from '../../datasets/duckdb/stored-files.ts';
import type { InputCounts, OpenInput } from '../../datasets/files/open-input.ts';
import { FuxiError, type OneOutput, outputsOf } from '../contract.ts';
import { inlineValues } from '../core/columns/sql-values.ts';
import type { TableSource } from '../functions/open-input-table.ts';
import { sideSources } from '../functions/open-input-table.ts';
import { isFirstOfEmptyInput, type PlannedInput, planInput } from '../functions/planned-input.ts';
import type { SqlProgram } from '../query-contract.ts';
import type { AttemptLog } from '../runner/attempt-log.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { AttemptOutput } from '../runner/output/output.ts';
import type { PreparedProgram, RunnerServices } from '../runner/runner-services.ts';
import { serveFunctionCalls } from '../sql-functions/call-functions.ts';
import { deliverResult, isTable } from './deliver-result.ts';
import { nameSentTables } from './name-sent-tables.ts';
import { openQueryDatabase } from './query-database.ts';
import { openQueryTables } from './query-tables.ts';
import { sentCsvWarnings } from './sent-csv-warnings.ts';
import { checkSentDates } from './sent-dates.ts';
import { openSentTables } from './sent-tables.ts';

export async function prepareSql(
  program: SqlProgram,
  assignment: AttemptAssignment,
  services: RunnerServices,
  log: AttemptLog,
  { explains = true } = {},
): Promise<PreparedProgram> {
  const findSentArchives = await services.engine.loadArchiveFinder();
  const { connection, directory, close } = await openQueryDatabase(assignment, services);
  const sent = await nameSentTables(connection, inlineValues(program.sql, assignment.values, assignment.valueTypes), findSentArchives);
  const { sql } = sent;
  assertNoProblem(await syntaxProblem(connection, sql));
  const analysis = await analyzeWithViews(connection, { ...program, sql });
  const functions = await serveFunctionCalls(connection, program.functions ?? [], services, log, directory);
  const outputs = outputsOf<OneOutput>(assignment.output);
  const feedsShuffle = outputs.some(({ kind }) => kind === 'shuffle');
  const isParquet = outputs.some((each) => each.kind === 'files' && each.format === 'parquet');

  let report: Notes = {};

  /** @returns whether the result has rows or known columns */
  const query = async (input: OpenInput, output: AttemptOutput, counts: InputCounts, planned?: PlannedInput): Promise<boolean> => {
    if (planned && hasNoPart(planned)) return false;
    const sources: TableSource[] = await sideSources(Object.entries(assignment.sideInputs ?? {}), services);
    if (input.kind !== 'none') sources.push({ name: 'input', open: input, planned });
    const { tables, empty } = await openQueryTables(connection, sources, analysis, directory);
    const main = input.kind === 'none' ? undefined : [...tables, ...empty].find(({ name }) => name === 'input');
    // Skip the query if there is no input file, since the columns are then unknown.
    if (!main && input.kind !== 'none') return false;
    const own = await openSentTables(connection, sent, analysis, directory, services);
    tables.push(...own.tables);
    empty.push(...own.empty);
    report = joinNotes(own, await sentCsvWarnings(connection, sql, analysis, services));
    const otherColumns = await checkSentDates(connection, sql, analysis);
    const bound = await functions.withoutCalls(() =>
      bindQuery(connection, { ...program, sql }, { tables, empty, otherColumns, feedsTask: feedsShuffle, explains }),
    );
    assertQueryFitsInput(bound.mismatch);
    for (const table of tables) await table.fill(!main || table === main ? counts : { bytesIn: 0, recordsIn: 0 });
    await createViews(connection, bound.views);
    const rows = await deliverResult(connection, bound.sql, outputs, join(directory, 'result'), output).catch(functions.explain);
    return rows > 0 || !(empty.some(({ columns }) => columns.length === 0) && analysis.isStar);
  };
  return {
    async run(input, output, counts) {
      const planned = assignment.input.kind === 'files' ? await planInput(assignment.input, assignment.instance, services) : undefined;
      const hasResult = await query(input, output, counts, planned);
      // No `finally` is needed: after a failure, the whole container is removed.
      await functions.close();
      await close();
      // A part of 0 bytes is not Parquet, and would keep other programs from reading its directory.
      const isParquetPart = isParquet && planned !== undefined && planned.plan.instances.length > 1;
      const hasNoFiles = !hasResult && (outputs.some(isTable) || isParquetPart) && !feedsShuffle;
      return { ...(hasNoFiles && { hasNoFiles }), ...(report.notes && { report }) };
    },
  };
}

/** With more instances than files, some instances have no input. If no instance has any, the first one queries the empty table. */
function hasNoPart(planned: PlannedInput): boolean {
  const { plan, ranges, countsRows } = planned;
  if (!plan.table || plan.instances.length <= 1) return false;
  if ((countsRows || plan.files.length === 0) && isFirstOfEmptyInput(planned)) return false;
  return ranges.length === 0 || (plan.table.columns.length === 0 && !planned.isParquet);
}

function assertNoProblem(problem: string | undefined): void {
  if (problem !== undefined) throw new FuxiError('InvalidJob', `the SQL has a mistake: ${problem}`);
}

/** Throws if DuckDB rejects the query for these column types. Blames the input if a column (`cause`) or values (`reasons`) may explain it. */
function assertQueryFitsInput(mismatch: QueryMismatch | undefined): void {
  if (!mismatch) return;
  const { problem, cause, reasons } = mismatch;
  // DuckDB takes a buffer of 30 MiB for each CSV file that it reads itself, already to bind the query.
  if (problem.startsWith('Out of Memory')) throw outOfMemory(problem, undefined);
  if (!cause && reasons.length === 0) assertNoProblem(problem);
  const lines = [...(cause ? [cause] : reasons), problem.split('\n', 1)[0]];
  throw new FuxiError('InvalidJob', `the SQL does not fit the input: ${lines.join('\n')}`);
}
