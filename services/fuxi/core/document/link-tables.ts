/**
 * Completes a parsed job with the tables that its queries name. The planner finds these *links* with DuckDB's parser, and the workflow applies them
 * here, so both get the same job. Linking also gives a task an output for its table if anything reads that table, and makes the readers of a task
 * wait for its checks.
 */

import { isAppend } from '../../../base/output-mode.ts';
import type { Problem, ReportProblem } from '../../../base/problems.ts';
import { outputsOf, type Resources } from '../../contract.ts';
import { hasCursor, publishesSchema, readsAnyTable } from '../kinds/program-facts.ts';
import { checksNameOf } from './checks.ts';
import { helperQueryOf } from './helper-task.ts';
import { hasInput, inputsOf, sqlTablesOf } from './inputs.ts';
import { type Job, type OneDestination, ownerOf, type ParsedJob, type Task } from './job.ts';
import { cursorOf, writerOf } from './link-cursors.ts';
import { mirrorsOf } from './mirror-task.ts';
import { batchOf, refuseVagueAppend, supersededBatches } from './row-changes.ts';
import { decodeTableSource, type EncodedTableSource } from './source-encoding.ts';
import { ancestorsOf, orderTasks, predecessorsOf, tableSourcesOf, upstreamOf } from './task-graph.ts';

/** The tables that a query names. `sql` is set if the query had to be rewritten, so that each of them has a single identifier. */
export interface QueryLinks extends Pick<Task, 'pendingLoads' | 'mirrors' | 'isSelfContained' | 'imageDigest' | 'callIntervalsMs'> {
  tables: Record<string, EncodedTableSource>;
  sql?: string;
  /** The task's `input` is a view, which it can't query itself. The task `<name>.input` does that. */
  hasViewInput?: true;
  /** The task's load creates the schema of the job's models. */
  createsSchema?: true;
  /** Set if the task uses connections. */
  slots?: Resources['slots'];
}

/** Links by task name. A task has an entry only if the planner has something to add to it. */
export type JobLinks = Record<string, QueryLinks>;

export function linkTables(job: Job, links: JobLinks = {}): ParsedJob {
  const problems: Problem[] = [];
  const refuse = (path: string, message: string): void => void problems.push({ path, message });
  const tasks: Record<string, Task> = {};
  for (const [name, task] of Object.entries(job.tasks))
    tasks[name] = Object.hasOwn(links, name) ? withLinks(task, links[name]!) : { ...task };
  for (const [name, { createsSchema }] of Object.entries(links)) if (createsSchema) tasks[name] = withNewSchema(tasks[name]!);
  for (const task of Object.values(tasks)) refuseUnused(task, refuse);
  for (const [name, { hasViewInput }] of Object.entries(links)) if (hasViewInput) addViewTask(tasks, tasks[name]!);
  if (Object.values(tasks).some(({ program }) => publishesSchema(program)))
    for (const task of Object.values(tasks)) linkMirrors(tasks, task);
  orderTasks(tasks, refuse);
  if (problems.length > 0) return { ok: false, problems };
  // In reverse, so that of two tasks that read any table, the later one in the document waits.
  for (const task of Object.values(tasks).reverse()) if (readsAnyTable(task.program)) waitForWriters(tasks, task);

  const hasCursors = Object.values(tasks).some(({ program }) => hasCursor(program));
  for (const task of Object.values(tasks)) {
    refuseVagueAppend({ ...job, tasks }, task, refuse);
    const batch = isAppend(task.load) ? batchOf({ ...job, tasks }, task.name) : undefined;
    if (batch) task.load = { ...task.load!, batch, ...supersededBatches({ ...job, tasks }, task.name) };
    const clearedMs = Object.entries(job.cleared ?? {}).flatMap(([period, at]) => (batch?.startsWith(period) ? Date.parse(at) : []));
    if (clearedMs.length > 0) task.load!.clearedAtMs = Math.max(...clearedMs);
    if (hasCursors && task.load && upstreamOf(tasks, task.name).some(({ program }) => hasCursor(program)))
      task.load = { ...task.load, writer: writerOf(job, task.name, task.load) };
    if (hasCursor(task.program)) task.cursor = cursorOf({ ...job, tasks }, task, refuse);
  }
  if (problems.length > 0) return { ok: false, problems };
  const read = new Set(Object.values(tasks).flatMap(tableSourcesOf));
  for (const task of Object.values(tasks))
    if (read.has(task.name) || task.load || task.isResult || task.checksOf || task.cacheKey || task.queryKey) addTableOutput(task);
  for (const task of Object.values(tasks)) waitForChecks(tasks, task);
  return { ok: true, job: { ...job, tasks, order: orderTasks(tasks, refuse) } };
}

const withLinks = (
  task: Task,
  { tables, sql, pendingLoads, mirrors, isSelfContained, imageDigest, callIntervalsMs, slots = {} }: QueryLinks,
): Task => ({
  ...task,
  ...(pendingLoads && { pendingLoads }),
  ...(mirrors && { mirrors }),
  ...(Object.keys(slots).length > 0 && { resources: { ...task.resources, slots } }),
  ...(sql === undefined ? {} : { program: { kind: 'sql', sql } }),
  ...(imageDigest && { imageDigest }),
  ...(callIntervalsMs && { callIntervalsMs }),
  ...(isSelfContained && { isSelfContained }),
  inputs: Object.fromEntries([
    ...Object.entries(task.inputs),
    ...Object.entries(tables).map(([port, source]) => [
      port,
      { kind: 'table', source: decodeTableSource(source), ...(!Object.hasOwn(task.inputs, port) && { isLinked: true }) },
    ]),
  ]),
});

export const withNewSchema = (task: Task): Task => ({ ...task, load: { ...task.load!, createsSchema: true } });

function linkMirrors(tasks: Record<string, Task>, task: Task): void {
  const mirrors = [...new Set([...(task.mirrors ?? []), ...mirrorsOf({ tasks }, task)])];
  if (mirrors.length > 0) task.mirrors = mirrors;
}

function waitForWriters(tasks: Record<string, Task>, task: Task): void {
  const writers = Object.values(tasks).filter(({ load, program }) => load ?? publishesSchema(program));
  const earlier = writers.filter(({ name }) => name !== task.name && !ancestorsOf(tasks, name).has(task.name)).map(({ name }) => name);
  if (earlier.length > 0) task.needs = [...new Set([...(task.needs ?? []), ...earlier])];
}

function addViewTask(tasks: Record<string, Task>, task: Task): void {
  const { needs, types, mirrors } = task;
  const name = `${task.name}.input`;
  tasks[name] = {
    ...helperQueryOf(task, name, 'from input'),
    inputs: { input: task.inputs.input! },
    isSelfContained: true,
    ...(needs && { needs }),
    ...(types && { types }),
    ...(mirrors && { mirrors }),
  };
  task.inputs = { ...task.inputs, input: { kind: 'table', source: { kind: 'task', task: name } } };
}

/** Refuses the fields that turn out to have no use, once all tables of a task are known. */
function refuseUnused(task: Task, refuse: ReportProblem): void {
  const { name, program, instances, inputs, types = {} } = task;
  const hasOnlyWholeTables = program.kind === 'sql' && !inputs.input && hasInput(task, 'table');
  if (hasOnlyWholeTables && instances !== 'auto' && instances > 1)
    refuse(
      `tasks.${name}.instances`,
      'would run the whole query that many times; leave it out, or name the table to divide as the "input"',
    );
  const tablesOfFiles = inputsOf(task, 'table').filter(([, { source }]) => source.kind === 'files' || source.kind === 'tree-table');
  const files = [...inputsOf(task, 'files'), ...tablesOfFiles].map(([table]) => table);
  const mayBeOfView = (table: string): boolean => table.includes('://') && sqlTablesOf(task).length > 0;
  for (const table of Object.keys(types).filter((each) => !files.includes(each) && !mayBeOfView(each)))
    refuse(
      `tasks.${name}.types.${table}`,
      `is no table of files that ${name} reads${files.length > 0 ? `; those are ${files.join(', ')}` : ''}`,
    );
}

function addTableOutput(task: Task): void {
  const outputs: OneDestination[] = [...outputsOf<OneDestination>(task.output), { kind: 'table' }];
  task.output = outputs.length === 1 ? outputs[0]! : { kind: 'several', outputs };
}

/** Makes a task wait for the checks of its predecessors, unless those checks themselves depend on the task. */
function waitForChecks(tasks: Record<string, Task>, task: Task): void {
  if (task.when) return;
  const needsTask = (checks: string): boolean =>
    predecessorsOf(tasks[checks]!).some((name) => name !== tasks[checks]!.checksOf) && ancestorsOf(tasks, checks).has(task.name);
  for (const checks of predecessorsOf(task).map(checksNameOf))
    if (Object.hasOwn(tasks, checks) && checks !== task.name && !needsTask(checks))
      task.afterChecks = [...(task.afterChecks ?? []), checks];
}

/** The task that a name in the query of `reader` means. After publishing, and in a task's own query, such a name means a SQL table instead. */
export function tasksNamed(job: Job, reader: Task, name: string): string[] {
  if (reader.when) return [];
  if (job.modelSchema && !reader.checksOf && name.startsWith(`${job.modelSchema}.`))
    return tasksNamed(job, reader, name.slice(job.modelSchema.length + 1)).filter((each) => job.tasks[each]!.load?.table === name);
  return job.order.filter(
    (each) => each.length === name.length && each.toLowerCase() === name && each !== reader.name && ownerOf(each) === each,
  );
}

/** Where the document has a task's query. */
export const queryPathOf = ({ name, checksOf }: Task): string =>
  checksOf === undefined ? `tasks.${name}.run.sql` : `tasks.${checksOf}.checks`;
