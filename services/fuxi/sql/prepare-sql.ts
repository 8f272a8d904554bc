/**
 * Runs one attempt of an SQL task in DuckDB. The instance's input is the table `input`, and each side input is another table. Input and result pass
 * through local files, because DuckDB reads and writes these much faster than it exchanges rows with JavaScript.
 */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { SplitsFile } from '../../datasets/contract.ts';
import { analyzeQuery } from '../../datasets/duckdb/analyze-query.ts';
import { syntaxProblem } from '../../datasets/duckdb/check-query.ts';
import { MEMORY_SHARE, openDatabase } from '../../datasets/duckdb/database.ts';
import { chooseColumnTypes, type QueryMismatch } from '../../datasets/duckdb/needed-types.ts';
import { rewriteNumericSorts } from '../../datasets/duckdb/sort-as-numbers.ts';
import { openTable, type SourceTable } from '../../datasets/duckdb/source-tables.ts';
import type { OpenInput } from '../../datasets/files/open-input.ts';
import { readSplits } from '../../datasets/files/read-splits.ts';
import { FuxiError, type OneOutput, outputsOf, type TaskInput } from '../contract.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { PreparedProgram, RunnerServices } from '../runner/runner-services.ts';
import { readSideInput } from '../runner/side-inputs.ts';
import { deliverResult } from './deliver-result.ts';

export async function prepareSql(sql: string, assignment: AttemptAssignment, services: RunnerServices): Promise<PreparedProgram> {
  const directory = await mkdtemp(join(services.scratchDirectory, 'sql-'));
  const database = await openDatabase({
    threads: Math.max(1, Math.floor(assignment.resources.cpu)),
    memoryMiB: Math.floor(assignment.resources.memoryMiB * MEMORY_SHARE),
    directories: [directory, services.workDirectory],
    spillDirectory: join(directory, 'spills'),
  });
  const { connection } = database;
  assertNoProblem(await syntaxProblem(connection, sql));
  const analysis = await analyzeQuery(connection, sql);
  const openInputTable = async (
    name: string,
    input: Exclude<OpenInput, { kind: 'none' }>,
    planned: TaskInput | undefined,
  ): Promise<SourceTable | undefined> => {
    const plan = await loadSplits(planned, services);
    // With more instances than files, some instances have no input.
    if (plan?.table && plan.instances.length > 1 && plan.instances[assignment.instance]?.length === 0) return undefined;
    const tableDirectory = join(directory, `table-${name}`);
    await mkdir(tableDirectory);
    return openTable(connection, name, input, plan, analysis, tableDirectory);
  };
  return {
    async run(input, output, counts) {
      const tables: SourceTable[] = [];
      for (const [name, side] of Object.entries(assignment.sideInputs ?? {})) {
        const table = await openInputTable(name, { kind: 'files', format: side.format, pieces: await readSideInput(side, services) }, side);
        if (table) tables.push(table);
      }
      const main = input.kind === 'none' ? undefined : await openInputTable('input', input, assignment.input);
      // Skip the query if there is no input file, since the columns are then unknown.
      if (main || input.kind === 'none') {
        const all = main ? [...tables, main] : tables;
        const outputs = outputsOf<OneOutput>(assignment.output);
        const feedsShuffle = outputs.some(({ kind }) => kind === 'shuffle');
        assertQueryFitsInput(await chooseColumnTypes(connection, sql, all, feedsShuffle));
        const queryWithNumericSorting = await rewriteNumericSorts(connection, sql, all);
        for (const table of all) await table.fill(table === main ? counts : { bytesIn: 0, recordsIn: 0 });
        await deliverResult(connection, queryWithNumericSorting, outputs, join(directory, 'result'), output);
      }
      // No `finally` is needed: after a failure, the whole container is removed.
      database.close();
      await rm(directory, { recursive: true });
    },
  };
}

/** Loads the input's splits: the file ranges of each instance, and possibly the table's planned schema. */
async function loadSplits(input: TaskInput | undefined, services: RunnerServices): Promise<SplitsFile | undefined> {
  if (input?.kind !== 'files') return undefined;
  return typeof input.splits === 'string' ? readSplits(await services.pangu(), input.splits) : input.splits;
}

function assertNoProblem(problem: string | undefined): void {
  if (problem !== undefined) throw new FuxiError('InvalidJob', `the SQL has a mistake: ${problem}`);
}

/** Throws if DuckDB rejects the query for these column types. Blames the input if a column (`cause`) or values (`reasons`) may explain it. */
function assertQueryFitsInput(mismatch: QueryMismatch | undefined): void {
  if (!mismatch) return;
  const { problem, cause, reasons } = mismatch;
  if (!cause && reasons.length === 0) assertNoProblem(problem);
  const lines = [...(cause ? [cause] : reasons), problem.split('\n', 1)[0]];
  throw new FuxiError('InvalidJob', `the SQL does not fit the input: ${lines.join('\n')}`);
}
