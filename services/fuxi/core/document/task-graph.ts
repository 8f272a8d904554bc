/** The dependency graph of a job's tasks: predecessors, topological order, and validation. */

import type { ReportProblem } from '../../../base/problems.ts';
import { publishedSchemaOf, writesTable } from '../kinds/program-facts.ts';
import { findCycle, topologicalOrder } from './dag.ts';
import { isFromTask } from './for-each.ts';
import { hasInput, inputsOf, shuffleSourcesOf } from './inputs.ts';
import { isExport, mayReject, NO_TABLE_OUTPUT, publishedOutput, rejectedNameOf, type Task } from './job.ts';

type Tasks = Readonly<Record<string, Task>>;

/** The tasks whose tables a task reads, as input or as the values of `forEach`. */
export function tableSourcesOf({ inputs, pendingLoads = [], forEach }: Task): string[] {
  const read = inputsOf({ inputs }, 'table').flatMap(([, { source }]) => (source.kind === 'task' && !source.isRejected ? source.task : []));
  return [...read, ...pendingLoads.map(({ task }) => task), ...(isFromTask(forEach) ? [forEach.task] : [])];
}

export const treeSourcesOf = (task: Task): string[] => [
  ...inputsOf(task, 'local').flatMap(([, { source }]) => (source.kind === 'tree' ? source.task : [])),
  ...inputsOf(task, 'table').flatMap(([, { source }]) => (source.kind === 'tree-table' ? source.writer : [])),
];

export const rejectersOf = (task: Task): string[] =>
  inputsOf(task, 'table').flatMap(([, { source }]) => (source.kind === 'task' && source.isRejected ? source.task : []));

/** The tasks that must be done before a task can be planned, because it reads their files. */
export const plannedSourcesOf = (task: Task): string[] => [...tableSourcesOf(task), ...treeSourcesOf(task), ...rejectersOf(task)];

/** The tasks whose output a task reads. */
export const sourcesOf = (task: Task): string[] => [...shuffleSourcesOf(task), ...plannedSourcesOf(task), ...(task.mirrors ?? [])];

export const nonShufflePredecessorsOf = (task: Task): string[] => [
  ...plannedSourcesOf(task),
  ...(task.mirrors ?? []),
  ...(task.needs ?? []),
  ...(task.afterChecks ?? []),
];

/** The tasks that must be done before a task starts. */
export const predecessorsOf = (task: Task): string[] => [...new Set([...shuffleSourcesOf(task), ...nonShufflePredecessorsOf(task)])];

/** Whether the task's input may not exist before other tasks have run. */
export const waitsForInput = (task: Task): boolean =>
  plannedSourcesOf(task).length > 0 || (task.needs ?? task.mirrors ?? task.when) !== undefined;

export function ancestorsOf(tasks: Tasks, name: string): Set<string> {
  const ancestors = new Set(predecessorsOf(tasks[name]!));
  for (const ancestor of ancestors) for (const earlier of predecessorsOf(tasks[ancestor]!)) ancestors.add(earlier);
  return ancestors;
}

/** These tasks, and those from whose rows or files their own are made. */
export function upstreamOf(tasks: Tasks, ...names: string[]): Task[] {
  const found = new Set(names.map((name) => tasks[name]!));
  for (const task of found) for (const source of sourcesOf(task)) found.add(tasks[source]!);
  return [...found];
}

/** A task, and those whose rows or files are made from its own, in the order of the document. */
export function downstreamOf(tasks: Tasks, name: string): Task[] {
  const readers = new Map<string, string[]>();
  for (const task of Object.values(tasks))
    for (const source of sourcesOf(task)) readers.get(source)?.push(task.name) ?? readers.set(source, [task.name]);
  const found = new Set([name]);
  for (const each of found) for (const reader of readers.get(each) ?? []) found.add(reader);
  return Object.values(tasks).filter((task) => found.has(task.name));
}

/** Returns the names in topological order, and reports dependencies that can't be met. */
export function orderTasks(tasks: Tasks, refuse: ReportProblem): string[] {
  for (const task of Object.values(tasks)) refuseDependencies(tasks, task, refuse);
  const names = Object.keys(tasks);
  const edges = (name: string): string[] => predecessorsOf(tasks[name]!).filter((each) => Object.hasOwn(tasks, each));
  const order = topologicalOrder(names, edges);
  const cycle = order.length < names.length ? findCycle(names, edges) : undefined;
  const isOfPipes = cycle?.every((name) => hasInput(tasks[name]!, 'shuffle'));
  if (cycle) refuse(isOfPipes ? 'pipes' : 'tasks', `the tasks form a cycle: ${cycle.join(' → ')}`);
  return order;
}

export const filesAdvice = (task: string): string => `To read the files that it has written, add "input": { "files": "${task}" }`;

function refuseDependencies(tasks: Tasks, task: Task, refuse: ReportProblem): void {
  const at = `tasks.${task.checksOf ?? task.name}`;
  const find = (name: string, path: string): Task | undefined => {
    if (Object.hasOwn(tasks, name)) return tasks[name];
    refuse(path, `there is no task "${name}"; the tasks are ${Object.keys(tasks).join(', ')}`);
    return undefined;
  };
  for (const name of task.needs ?? []) {
    const earlier = find(name, `${at}.needs`);
    // Every ordinary task is done when the job has published.
    if (earlier && earlier.when !== task.when && !(task.when === 'published' && earlier.when === undefined))
      refuse(`${at}.needs`, `${task.name} and ${name} have different values of "when", so ${name} may never be done before it`);
  }
  for (const name of tableSourcesOf(task)) {
    const source = find(name, at);
    const schema = source && publishedSchemaOf(source.program);
    if (schema !== undefined) refuse(at, `reads ${name}, which publishes a schema; name one of its tables, such as ${schema}.orders`);
    else if (source && !writesTable(source.program))
      refuse(at, `reads ${name}, which ${NO_TABLE_OUTPUT}${publishedOutput(source)?.isTree ? `. ${filesAdvice(name)}` : ''}`);
  }
  for (const name of treeSourcesOf(task)) {
    const source = find(name, at);
    if (source && !publishedOutput(source)?.isTree) refuse(at, `reads the files of ${name}, which has no "output" with "files"`);
  }
  for (const name of rejectersOf(task))
    if (!mayReject(tasks[name]!))
      refuse(at, `reads ${rejectedNameOf(name)}, but ${name} rejects nothing; that needs "mayFail" and "batches", and no "instances"`);
  for (const name of sourcesOf(task))
    if (task.when && !isExport(task.program))
      refuse(`${at}.when`, `${task.name} can't read the task ${name} then; read the published path or table instead`);
    else if (tasks[name]?.when) refuse(at, `reads ${name}, which has "when" and so runs later`);
}
