/**
 * Finds the tables that a job reads without regard to its date, and so in their *present* state. It compares the job for two dates: an input is read
 * by day if it differs, or if it is the only input of a query whose conditions differ. A date in the select list only labels the rows.
 */

import { isDeepStrictEqual } from 'node:util';
import { changingInputs, mayRead, outputKey, outputOf } from '../../activities/fuxi/schedule/match-outputs.ts';
import { ignoreCodes } from '../../services/base/errors.ts';
import { quotedName } from '../../services/base/sql-quote.ts';
import { openDatabase } from '../../services/datasets/duckdb/database.ts';
import { nodesIn, parseSql } from '../../services/datasets/duckdb/syntax-tree.ts';
import { type DeclaredInput, declaredOutputs } from '../../services/fuxi/core/document/declared-data.ts';
import { isExtract, type Job, type Task } from '../../services/fuxi/core/document/job.ts';
import { sourcesOf, upstreamOf } from '../../services/fuxi/core/document/task-graph.ts';
import { isStepTable } from '../../services/fuxi/core/job-master/pipelines.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { mayReadDate } from '../../services/fuxi/core/schedule/run-writes.ts';
import { jobTableName } from '../../services/odps/core/table-name.ts';
import { mergedOutputs, outputsOfTask, writtenOutputs } from './job-outputs.ts';

export interface PresentRead {
  kind: 'database' | 'table';
  /** The connection, or the SQL table. */
  name: string;
  /** The output has no input that is read by day, so it is a snapshot. */
  isSnapshot: boolean;
}

type Read = Omit<PresentRead, 'isSnapshot'> | 'byDay';

/** The fields of DuckDB's syntax tree that choose rows. A query for a database may also have the date in a table's name or arguments. */
const CONDITIONS = ['where_clause', 'condition', 'having', 'qualify', 'filter'];
const OUTSIDE_CONDITIONS = [...CONDITIONS, 'table_name', 'function'];

/** Returns the present reads behind the outputs of which each period has its own. @param job and `other` are resolved, for two dates */
export async function findPresentReads(document: JsonObject, job: Job, other: Job): Promise<PresentRead[]> {
  const filtering = await tasksFilteringByDay(job, other);
  const written = writtenOutputs(job).map(({ location }) => location);

  function readsOf(name: string, isFilteredLater: boolean, visited: Set<string>): Read[] {
    if (visited.has(`${name} ${isFilteredLater}`)) return [];
    visited.add(`${name} ${isFilteredLater}`);
    const [task, twin] = [job.tasks[name]!, other.tasks[name]!];
    const isFiltered = isFilteredLater || filtering.has(name);
    if (isExtract(task.program)) return [isFiltered ? 'byDay' : { kind: 'database', name: task.program.connection }];
    const [{ inputs, sources }, twins] = [inputsOf(job, task), inputsOf(other, twin).inputs];
    const filtersAll = isFiltered && inputs.length + sources.length === 1;
    return [
      ...(isFiltered ? ['byDay' as const] : []),
      ...inputs.flatMap((input, i): Read[] => {
        if (filtersAll || !isDeepStrictEqual(input, twins[i])) return ['byDay'];
        const table = 'sqlTable' in input && jobTableName(input.sqlTable);
        return table && !written.includes(table) ? [{ kind: 'table', name: table }] : [];
      }),
      ...sources.flatMap((source) => readsOf(source, filtersAll, visited)),
    ];
  }

  const [shared, merged] = [writtenOutputs(other).map(outputKey), mergedOutputs(document, job).map(outputKey)];
  const usesDate = (task: Task): boolean =>
    mayReadDate(task) ||
    queryOf(task) !== queryOf(other.tasks[task.name]!) ||
    !isDeepStrictEqual(inputsOf(job, task), inputsOf(other, other.tasks[task.name]!));
  const isOfPeriod = ({ name }: Task, key: string): boolean =>
    !isStepTable(key) && (!shared.includes(key) || (merged.includes(key) && upstreamOf(job.tasks, name).some(usesDate)));
  return Object.values(job.tasks)
    .filter((task) => outputsOfTask(job, task).some((output) => isOfPeriod(task, outputKey(output))))
    .flatMap(({ name }) => {
      const reads = readsOf(name, false, new Set());
      return reads.flatMap((read) => (read === 'byDay' ? [] : { ...read, isSnapshot: !reads.includes('byDay') }));
    });
}

/** A pipeline has put its date into its steps. This gives them another one. */
export const withOtherDates = (steps: Job): Job => ({
  ...steps,
  tasks: Object.fromEntries(Object.entries(steps.tasks).map(([name, task]) => [name, JSON.parse(JSON.stringify(task, withOtherYear))])),
});

const withOtherYear = (field: string, value: unknown): unknown =>
  typeof value === 'string' && field !== 'name' && field !== 'task' ? value.replace(/\b20(?=\d\d[-/]?[01]\d)/g, '28') : value;

/** The stored data and the tasks that a task reads. A step of a pipeline reads an earlier one by its files, and a view stands for its tables. */
function inputsOf(job: Job, task: Task): { inputs: DeclaredInput[]; sources: string[] } {
  const tables = Object.fromEntries(Object.entries(task.tables ?? {}).filter(([name]) => !name.startsWith('view/')));
  const all = changingInputs(job, { ...task, tables });
  const steps = declaredOutputs(job).filter((output) => isStepTable(outputOf(output).location));
  const stepOf = (input: DeclaredInput): string | undefined => steps.find((output) => mayRead(input, outputOf(output)))?.task;
  return {
    inputs: all.filter((input) => !stepOf(input)),
    sources: [...new Set([...sourcesOf(task), ...all.flatMap((input) => stepOf(input) ?? [])])],
  };
}

/** DuckDB parses most queries of Postgres, and those of MySQL once they have its quotes. */
function queryOf({ program }: Task): string {
  if (isExtract(program)) return program.source.query?.replaceAll('`', '"') ?? `from ${quotedName(program.source.table!)}`;
  return 'sql' in program ? program.sql : '';
}

/** A query that can't be parsed does not count. */
async function tasksFilteringByDay(job: Job, other: Job): Promise<Set<string>> {
  const found = new Set<string>();
  const dated = Object.values(job.tasks).filter((task) => queryOf(task) !== queryOf(other.tasks[task.name]!));
  const options = { threads: 1, memoryMiB: 64, directories: [], spillDirectory: '' };
  const database = dated.length > 0 && (await openDatabase(options).catch(ignoreCodes('ProgramNotFound')));
  if (!database) return found;
  const conditionsOf = async (task: Task): Promise<unknown[]> => {
    const fields = isExtract(task.program) ? OUTSIDE_CONDITIONS : CONDITIONS;
    return nodesIn(await parseSql(database.connection, queryOf(task))).flatMap((node) => fields.map((field) => node[field]));
  };
  try {
    for (const task of dated)
      if (!isDeepStrictEqual(await conditionsOf(task), await conditionsOf(other.tasks[task.name]!))) found.add(task.name);
    return found;
  } finally {
    database.close();
  }
}
