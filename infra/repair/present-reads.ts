/**
 * Finds what a job reads in its *present* state: databases, the live outputs that follow them (lineage's core/live-outputs.ts), and the tables that
 * it reads without regard to its date. It compares the job for two dates: an input is read by day
 * if its name or partition differs, if the date bounds its rows on both sides (date-bounds.ts), or if the date chooses its partitions.
 */

import { isDeepStrictEqual } from 'node:util';
import { changingInputs, mayRead, outputKey, outputOf } from '../../activities/fuxi/schedule/match-outputs.ts';
import { ignoreCodes } from '../../services/base/errors.ts';
import { quotedName } from '../../services/base/sql-quote.ts';
import { openDatabase } from '../../services/datasets/duckdb/database.ts';
import { parseSql } from '../../services/datasets/duckdb/syntax-tree.ts';
import { type DeclaredInput, declaredInputs, declaredOutputs } from '../../services/fuxi/core/document/declared-data.ts';
import { isExtract, type Job, readsDatabase, type Task } from '../../services/fuxi/core/document/job.ts';
import { mirrorsOf } from '../../services/fuxi/core/document/mirror-task.ts';
import { sourcesOf, upstreamOf } from '../../services/fuxi/core/document/task-graph.ts';
import { isStepTable } from '../../services/fuxi/core/job-master/pipelines.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { mayReadDate } from '../../services/fuxi/core/schedule/run-writes.ts';
import type { LineageReader } from '../../services/lineage/client.ts';
import { rootOf } from '../../services/lineage/core/locations.ts';
import { jobTableName } from '../../services/odps/core/table-name.ts';
import { conditionBounds, type DateBounds, queryBounds } from './date-bounds.ts';
import { mergedOutputs, outputsOfTask, writtenOutputs } from './job-outputs.ts';
import type { PlannerSources } from './planner-sources.ts';

export interface PresentRead {
  kind: 'database' | 'table' | 'directory';
  /** The connection, or the location of the table or directory. */
  name: string;
  /** The output has no input that is read by day, so it is a snapshot. */
  isSnapshot: boolean;
  /** Only the period's rows are read. A first run may do that later, but the rows can change or expire. */
  isByDay?: boolean;
  /** The table or directory follows a database. */
  isLive?: boolean;
}

type Read = Omit<PresentRead, 'isSnapshot'> | 'byDay';

type ReadTable = PlannerSources['readTable'];

const UNBOUNDED: DateBounds = { isClosed: false, columns: [] };

/** Returns the present reads behind the outputs of which each period has its own. @param job and `other` are resolved, for two dates */
export async function findPresentReads(
  document: JsonObject,
  job: Job,
  other: Job,
  { readTable, lineage }: { readTable: ReadTable; lineage: Pick<LineageReader, 'liveOutputs'> },
): Promise<PresentRead[]> {
  const { outputs: liveOutputs } = await lineage.liveOutputs({ locations: [...new Set(declaredInputs(job).map(locationOf))] });
  const boundsByTask = await boundsOfTasks(job, other);
  const written = writtenOutputs(job).map(({ location }) => location);

  /** @param later the bounds of the later tasks */
  async function readsOf(name: string, later: DateBounds, visited: Set<string>): Promise<Read[]> {
    const visit = JSON.stringify([name, later]);
    if (visited.has(visit)) return [];
    visited.add(visit);
    const [task, twin] = [job.tasks[name]!, other.tasks[name]!];
    const own = boundsByTask.get(name) ?? UNBOUNDED;
    const bounds = { isClosed: own.isClosed || later.isClosed, columns: [...own.columns, ...later.columns] };
    const reads: Read[] = bounds.isClosed ? ['byDay'] : [];
    if (readsDatabase(task.program)) return [...reads, { kind: 'database', name: task.program.connection, isByDay: bounds.isClosed }];
    const [{ inputs, sources }, twins] = [dataOf(job, task), dataOf(other, twin).inputs];
    const passed = { ...bounds, isClosed: bounds.isClosed && inputs.length + sources.length === 1 };
    for (const [i, input] of inputs.entries()) {
      const table = 'sqlTable' in input && jobTableName(input.sqlTable);
      const isByDay = await isReadByDay(input, twins[i], passed, readTable);
      if (isByDay) reads.push('byDay');
      const live = liveOutputs.filter((output) => mayRead(input, output));
      for (const { location } of live) reads.push({ kind: table ? 'table' : 'directory', name: location, isByDay, isLive: true });
      if (table && !isByDay && live.length === 0 && !written.includes(table)) reads.push({ kind: 'table', name: table });
    }
    for (const source of sources) reads.push(...(await readsOf(source, passed, visited)));
    return reads;
  }

  const [shared, merged] = [writtenOutputs(other).map(outputKey), mergedOutputs(document, job).map(outputKey)];
  const usesDate = (task: Task): boolean =>
    mayReadDate(task) ||
    queryOf(task) !== queryOf(other.tasks[task.name]!) ||
    !isDeepStrictEqual(dataOf(job, task), dataOf(other, other.tasks[task.name]!));
  const isOfPeriod = ({ name }: Task, key: string): boolean =>
    !isStepTable(key) && (!shared.includes(key) || (merged.includes(key) && upstreamOf(job.tasks, name).some(usesDate)));
  const found: PresentRead[] = [];
  for (const task of Object.values(job.tasks)) {
    if (!outputsOfTask(job, task).some((output) => isOfPeriod(task, outputKey(output)))) continue;
    const reads = await readsOf(task.name, UNBOUNDED, new Set());
    for (const read of reads) if (read !== 'byDay') found.push({ ...read, isSnapshot: !reads.includes('byDay') });
  }
  return found;
}

const locationOf = (input: DeclaredInput): string =>
  'sqlTable' in input ? jobTableName(input.sqlTable) : rootOf({ pattern: input.filePattern });

async function isReadByDay(
  input: DeclaredInput,
  twin: DeclaredInput | undefined,
  bounds: DateBounds,
  readTable: ReadTable,
): Promise<boolean> {
  if (bounds.isClosed || !twin || !isDeepStrictEqual({ ...input, filters: [] }, { ...twin, filters: [] })) return true;
  if (!('sqlTable' in input && 'sqlTable' in twin)) return false;
  const references = (input.filters ?? []).map((conditions, i) => conditionBounds(conditions, twin.filters?.[i]));
  if (references.length > 0 && references.every(({ isClosed }) => isClosed)) return true;
  const columns = [bounds, ...references].flatMap((each) => each.columns);
  if (columns.length === 0) return false;
  // A table that the repair has yet to create is taken to be partitioned by the date of its own conditions.
  const choosesPartitions = await readTable(jobTableName(input.sqlTable)).then(
    (table) => (table ? table.partitionedBy.some((name) => columns.includes(name.toLowerCase())) : !isDeepStrictEqual(input, twin)),
    ignoreCodes('PermissionDenied'),
  );
  return choosesPartitions === true;
}

/** A pipeline has put its date into its steps. This gives them another one. */
export const withOtherDates = (steps: Job): Job => ({
  ...steps,
  tasks: Object.fromEntries(Object.entries(steps.tasks).map(([name, task]) => [name, JSON.parse(JSON.stringify(task, withOtherYear))])),
});

const withOtherYear = (field: string, value: unknown): unknown =>
  typeof value === 'string' && field !== 'name' && field !== 'task' ? value.replace(/\b20(?=\d\d[-/]?[01]\d)/g, '28') : value;

/** The stored data and the tasks that a task reads. A step of a pipeline reads an earlier one by its files, and a view stands for its tables. */
function dataOf(job: Job, task: Task): { inputs: DeclaredInput[]; sources: string[] } {
  const inputs = Object.fromEntries(Object.entries(task.inputs).filter(([name]) => !name.startsWith('view/')));
  const all = changingInputs(job, { ...task, inputs });
  const steps = declaredOutputs(job).filter((output) => isStepTable(outputOf(output).location));
  const stepOf = (input: DeclaredInput): string | undefined => steps.find((output) => mayRead(input, outputOf(output)))?.task;
  return {
    inputs: all.filter((input) => !stepOf(input)),
    sources: [...new Set([...sourcesOf(task), ...mirrorsOf(job, task), ...all.flatMap((input) => stepOf(input) ?? [])])],
  };
}

/** DuckDB parses most queries of Postgres, and those of MySQL once they have its quotes. */
function queryOf({ program }: Task): string {
  if (isExtract(program)) return program.source.query?.replaceAll('`', '"') ?? `from ${quotedName(program.source.table!)}`;
  return program.kind === 'sql' ? program.sql : '';
}

/** A query that can't be parsed does not count. */
async function boundsOfTasks(job: Job, other: Job): Promise<Map<string, DateBounds>> {
  const found = new Map<string, DateBounds>();
  const dated = Object.values(job.tasks).filter((task) => queryOf(task) !== queryOf(other.tasks[task.name]!));
  const options = { threads: 1, memoryMiB: 64, directories: [], spillDirectory: '' };
  const database = dated.length > 0 && (await openDatabase(options).catch(ignoreCodes('ProgramNotFound')));
  if (!database) return found;
  const parse = (task: Task) => parseSql(database.connection, queryOf(task));
  try {
    for (const task of dated)
      found.set(task.name, queryBounds(await parse(task), await parse(other.tasks[task.name]!), isExtract(task.program)));
    return found;
  } finally {
    database.close();
  }
}
