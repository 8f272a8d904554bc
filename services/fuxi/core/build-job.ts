/** Builds a `Job` from a job document that fits the schema: creates its tasks, connects them by its pipes, and orders them. */

import type { Problem, ReportProblem } from '../../base/problems.ts';
import { parseMs } from '../../base/units.ts';
import { type Program, SANDBOX_NODE_LABEL } from '../contract.ts';
import { connectPipes, refuseClashingOutputs } from './connect-pipes.ts';
import { completeCopy, parseCopy } from './copy-task.ts';
import { findCycle, topologicalOrder } from './dag.ts';
import type { TaskSpec, UsableDocument } from './document-schema.ts';
import type { Job, ParsedJob, Task } from './job.ts';
import { splitPartitions } from './partition-task.ts';
import { INSTANCES_IN_JOB_MAX } from './shards.ts';
import { parseSort, splitSort } from './sort-task.ts';
import { checkStage, parseStage } from './stage-task.ts';

export const TASKS_MAX = 100;

export function buildJob(document: UsableDocument): ParsedJob {
  const problems: Problem[] = [];
  const refuse = (path: string, message: string): void => void problems.push({ path, message });
  const tasks = tasksOf(document, refuse);
  connectPipes(document, tasks, refuse);
  expandTasks(document, tasks, refuse);
  refuseClashingOutputs(document, refuse);
  const edges = (name: string): string[] => {
    const input = tasks[name]?.input;
    return input?.kind === 'shuffle' ? input.from : [];
  };
  const cycle = findCycle(Object.keys(tasks), edges);
  if (cycle) refuse('pipes', `the tasks form a cycle: ${cycle.join(' → ')}`);
  if (problems.length > 0) return { ok: false, problems };

  const { name, user, quotaGroup, priority, timeout, retryOf, submitter } = document;
  const limits = timeout === undefined ? {} : { timeoutMs: parseMs(timeout)! };
  const retry = retryOf === undefined ? {} : { retryOf };
  const job: Job = { name, user, quotaGroup, priority, ...limits, ...retry, tasks, order: topologicalOrder(Object.keys(tasks), edges) };
  return { ok: true, job: submitter ? { ...job, submitter } : job };
}

/** The document's tasks, still without inputs and outputs. */
function tasksOf(document: UsableDocument, refuse: ReportProblem): Record<string, Task> {
  const tasks: Record<string, Task> = {};
  const names = Object.keys(document.tasks);
  if (names.length === 0) refuse('tasks', 'must hold at least one task');
  if (names.length > TASKS_MAX) refuse('tasks', `holds ${names.length} tasks; at most ${TASKS_MAX} are allowed`);
  for (const [name, spec] of Object.entries(document.tasks)) {
    if (spec.gang && spec.instances !== 'auto' && spec.instances > INSTANCES_IN_JOB_MAX)
      refuse(`tasks.${name}.instances`, `is ${spec.instances}; at most ${INSTANCES_IN_JOB_MAX} instances of a "gang" can start at once`);
    if (spec.run.command === undefined) refuseIsolation(spec, `tasks.${name}`, refuse);
    tasks[name] = {
      name,
      program: programOf(spec.run, `tasks.${name}.run`, refuse),
      ...(spec.package === undefined ? {} : { package: spec.package }),
      ...(spec.package !== undefined || document.programs === undefined ? {} : { programs: document.programs }),
      ...(spec.image === undefined ? {} : { image: spec.image }),
      ...(spec.network ? {} : { network: false }),
      instances: spec.instances,
      resources: spec.resources,
      ...labelsOf(spec),
      ...(spec.gang ? { gang: true } : {}),
      maxAttempts: spec.retry.maxAttempts,
      backup: spec.backup,
      input: { kind: 'none' },
      output: { kind: 'none' },
    };
  }
  return tasks;
}

/** Completes the tasks whose programs depend on their inputs and outputs. A sort, or a task with partitioned output, becomes several tasks. */
function expandTasks(document: UsableDocument, tasks: Record<string, Task>, refuse: ReportProblem): void {
  for (const task of Object.values(tasks)) {
    const { program } = task;
    const isOperator = 'operator' in program;
    if (isOperator && program.operator === 'copy') tasks[task.name] = completeCopy(task, program, refuse);
    else if (isOperator && program.operator === 'sort') for (const part of splitSort(task, program, refuse)) tasks[part.name] = part;
    else if (isOperator && program.operator === 'query') checkStage(task, document.tasks, refuse);
    else for (const part of splitPartitions(task)) tasks[part.name] = part;
  }
}

/** Adds the sandbox node label if the task uses an image or disables the network. */
function labelsOf({ labels, image, network }: TaskSpec): { labels?: Record<string, string> } {
  if (image === undefined && network) return labels ? { labels } : {};
  return { labels: { ...labels, ...SANDBOX_NODE_LABEL } };
}

/** Only a command can be isolated. Other programs run in Feitian's own process, which needs its files and access to Pangu. */
function refuseIsolation({ image, network }: TaskSpec, at: string, refuse: ReportProblem): void {
  if (image !== undefined) refuse(`${at}.image`, 'only a "command" can run in an image');
  if (!network) refuse(`${at}.network`, 'only a "command" can run without the network');
}

function programOf({ command, module, sql, operator, options }: TaskSpec['run'], at: string, refuse: ReportProblem): Program {
  if (module !== undefined) return { module };
  if (sql !== undefined) return { sql };
  if (operator === undefined) return { command: command ?? [] };
  if (operator === 'sort') return parseSort(options, `${at}.options`, refuse);
  if (operator === 'copy') return parseCopy(options, `${at}.options`, refuse);
  if (operator === 'query') return parseStage(options, `${at}.options`, refuse);
  refuse(`${at}.operator`, `there is no operator "${operator}", only "sort" and "copy"`);
  return { command: [] };
}
