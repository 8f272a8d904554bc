/** Builds a `Job` from a job document that fits the schema: creates its tasks, connects them by its pipes, and orders them. */

import { isMerge } from '../../../base/output-mode.ts';
import type { Problem, ReportProblem } from '../../../base/problems.ts';
import { parseMs } from '../../../base/units.ts';
import { connectionReference, URL_SECRET } from '../../connections-contract.ts';
import { type Program, SANDBOX_NODE_LABEL, usesConnection } from '../../contract.ts';
import { hasPrivateDatabase } from '../kinds/duckdb.ts';
import { hasCursor } from '../kinds/program-facts.ts';
import { INSTANCES_IN_JOB_MAX } from '../plan/shards.ts';
import { refuseClashingOutputs } from './clashing-outputs.ts';
import { connectPipes } from './connect-pipes.ts';
import { completeCopy, parseCopy } from './copy-task.ts';
import type { TaskSpec, UsableDocument } from './document-schema.ts';
import { completeDuckDb, parseDuckDb } from './duckdb-task.ts';
import type { TaskFacts } from './features.ts';
import type { Job, ParsedJob, Task } from './job.ts';
import { formerNamesOf } from './job-names.ts';
import { parseMergeFields } from './merge-fields.ts';
import { parseMirror } from './mirror-task.ts';
import { modelsOf } from './models.ts';
import { givenOutputsOf, isSqlTableOutput } from './output-list.ts';
import { splitPartitions } from './partition-task.ts';
import { parseProbe } from './probe-task.ts';
import { refuseCombinations } from './refusals.ts';
import { expandShortForms, givenInputsOf } from './short-forms.ts';
import { parseSort, splitSort } from './sort-task.ts';
import { checkStage, parseStage } from './stage-task.ts';
import { orderTasks } from './task-graph.ts';
import { taskOptionsOf } from './task-options.ts';

const TASKS_MAX = 1_000;
/** Reading, merging and exporting are further tasks, which add about 40 events to the history. */
const CONNECTED_TASKS_MAX = 100;

/** The parsed job is passed to the planner, and a payload has at most 2 MiB. */
const INLINE_MIB_MAX = 1;

const MEMORY_MIB_DEFAULT = 256;
/** Python with Arrow and pandas takes 150 MiB before it has read a row. */
const FUNCTION_MEMORY_MIB_DEFAULT = 512;
const BATCH_ROWS_DEFAULT = 65_536;

export function buildJob(document: UsableDocument): ParsedJob {
  const problems: Problem[] = [];
  const refuse = (path: string, message: string): void => void problems.push({ path, message });
  const tasks = tasksOf(document, refuse);
  const written = Object.values(tasks).map(({ name, program }) => ({ name, program }));
  connectPipes(document, tasks, refuse);
  expandShortForms(document, tasks, refuse);
  expandTasks(document, tasks, refuse);
  const connected = new Set(
    Object.values(tasks).flatMap(({ owner, program, load, cacheKey, queryKey }) =>
      usesConnection(program) || hasCursor(program) || isMerge(load) || cacheKey || queryKey ? owner : [],
    ),
  );
  if (connected.size > CONNECTED_TASKS_MAX)
    refuse(
      'tasks',
      `holds ${connected.size} tasks with a database, an export, a cursor or a "key"; at most ${CONNECTED_TASKS_MAX} are allowed, so divide the job`,
    );
  refuseClashingOutputs(document, tasks, refuse);
  refuseCombinations('job', { fields: document }, '', refuse);
  for (const { name, program } of written) checkTask({ document, fields: document.tasks[name]!, program, task: tasks[name]! }, refuse);
  const order = orderTasks(tasks, refuse);
  if (JSON.stringify([document.files, Object.values(tasks).map(({ forEach }) => forEach)]).length > INLINE_MIB_MAX * 2 ** 20)
    refuse(
      'tasks',
      `"files" and the values of "forEach" have more than ${INLINE_MIB_MAX} MiB; let an earlier task give the values as rows`,
    );
  const { fresh = false } = document;
  for (const name of Array.isArray(fresh) ? fresh : [])
    if (!Object.hasOwn(document.tasks, name))
      refuse('fresh', `there is no task "${name}"; the tasks are ${Object.keys(document.tasks).join(', ')}`);
  const mergeFields = parseMergeFields(document, tasks, refuse);
  if (problems.length > 0) return { ok: false, problems };

  const { name, user, quotaGroup, priority, timeout, retryOf, files, submitter, pipeline, partOf, valuesFrom } = document;
  const { trial, readsTrials, promotes, keepReplaced, selection } = document;
  const [renamedFrom, modelSchema] = [formerNamesOf(document), modelsOf(document).schema?.toLowerCase()];
  const limits = timeout === undefined ? {} : { timeoutMs: parseMs(timeout)! };
  const retry = retryOf === undefined ? {} : { retryOf };
  const job: Job = {
    name,
    user,
    quotaGroup,
    priority,
    ...limits,
    ...retry,
    ...(trial && { trial }),
    ...(readsTrials && { readsTrials }),
    ...(selection && { selection }),
    ...(renamedFrom.length > 0 && { renamedFrom }),
    ...(modelSchema && { modelSchema }),
    ...(promotes && { promotes }),
    ...(keepReplaced && { keepReplacedMs: parseMs(keepReplaced)! }),
    ...(fresh ? { fresh } : {}),
    ...mergeFields,
    ...(files ? { files } : {}),
    ...(pipeline ? { pipeline } : {}),
    ...(partOf ? { partOf } : {}),
    ...(valuesFrom ? { valuesFrom } : {}),
    tasks,
    order,
  };
  return { ok: true, job: submitter ? { ...job, submitter } : job };
}

/** The document's tasks, still without inputs and outputs. */
function tasksOf(document: UsableDocument, refuse: ReportProblem): Record<string, Task> {
  const tasks: Record<string, Task> = {};
  const names = Object.keys(document.tasks);
  if (document.pipeline && names.length > 0) refuse('tasks', 'must be empty in a job with a "pipeline", whose workflow starts the tasks');
  if (!document.pipeline && names.length === 0) refuse('tasks', 'must hold at least one task');
  if (names.length > TASKS_MAX) refuse('tasks', `holds ${names.length} tasks; at most ${TASKS_MAX} are allowed`);
  for (const [name, spec] of Object.entries(document.tasks)) {
    if (spec.gang && spec.instances !== 'auto' && spec.instances > INSTANCES_IN_JOB_MAX)
      refuse(`tasks.${name}.instances`, `is ${spec.instances}; at most ${INSTANCES_IN_JOB_MAX} instances of a "gang" can start at once`);
    const at = `tasks.${name}`;
    const program = spec.run
      ? (parseDuckDb(document, spec, at, refuse) ?? programOf(spec.run, spec, `${at}.run`, refuse))
      : parseMirror(spec, at, refuse);
    const options = taskOptionsOf(document, spec, program, at, refuse);
    const { cpu = 1, memoryMiB = program.kind === 'function' ? FUNCTION_MEMORY_MIB_DEFAULT : MEMORY_MIB_DEFAULT, virtual } = spec.resources;
    if (memoryMiB > (options.memoryMiBMax ?? memoryMiB))
      refuse(`tasks.${name}.retry.memoryMiBMax`, `must be at least the task's ${memoryMiB}`);
    // The instances of `forEach` differ in their work, so a slow one is no straggler.
    const { enabled = !options.forEach, slowdown, afterFraction } = spec.backup;
    tasks[name] = {
      name,
      owner: name,
      program,
      ...(spec.package === undefined ? {} : { package: spec.package }),
      ...(spec.package !== undefined || document.programs === undefined ? {} : { programs: document.programs }),
      ...(spec.image === undefined ? {} : { image: spec.image }),
      ...(spec.imageLogin === undefined ? {} : { imageLogin: spec.imageLogin }),
      ...(spec.network ? {} : { network: false }),
      instances: spec.instances,
      resources: { cpu, memoryMiB, virtual },
      isUnsized: (spec.resources.cpu ?? spec.resources.memoryMiB) === undefined,
      ...labelsOf(spec),
      ...(spec.gang ? { gang: true } : {}),
      maxAttempts: spec.retry.maxAttempts,
      backup: { enabled, slowdown, afterFraction },
      wantsBackups: spec.backup.enabled === true,
      output: { kind: 'none' },
      ...options,
      inputs: {},
    };
  }
  return tasks;
}

/** Completes the tasks whose programs depend on their inputs and outputs. A sort, or a task with partitioned output, becomes several tasks. */
function expandTasks(document: UsableDocument, tasks: Record<string, Task>, refuse: ReportProblem): void {
  for (const task of Object.values(tasks)) {
    const { program } = task;
    if (program.kind === 'copy') tasks[task.name] = completeCopy(task, program, refuse);
    else if (program.kind === 'sort') for (const part of splitSort(task, program, refuse)) tasks[part.name] = part;
    else if (program.kind === 'query') checkStage(task, document.tasks, refuse);
    else if (hasPrivateDatabase(program)) completeDuckDb(task, program, document, refuse);
    else if (usesConnection(program)) task.secrets = { [URL_SECRET]: connectionReference(program.connection) };
    else for (const part of splitPartitions(task)) tasks[part.name] = part;
  }
}

/** Adds the sandbox node label if the task uses an image or disables the network. */
function labelsOf({ labels, image, network }: TaskSpec): { labels?: Record<string, string> } {
  if (image === undefined && network) return labels ? { labels } : {};
  return { labels: { ...labels, ...SANDBOX_NODE_LABEL } };
}

function checkTask(facts: TaskFacts, refuse: ReportProblem): void {
  const at = `tasks.${facts.task.name}`;
  const { fields, task } = facts;
  if (!Array.isArray(fields.output)) refuseCombinations('task', facts, at, refuse);
  else {
    const problems = new Map<string, string>();
    for (const { given, path } of givenOutputsOf(fields, at)) {
      const alone = { ...facts, fields: { ...fields, output: given }, task: isSqlTableOutput(given) ? task : { ...task, load: undefined } };
      refuseCombinations('task', alone, at, (field, message) => void problems.set(field.replace(`${at}.output`, path), message));
    }
    for (const [path, message] of problems) refuse(path, message);
  }
  for (const { port, given, path } of givenInputsOf(facts.fields, at))
    if (typeof given === 'object') refuseCombinations('input', { ...facts, fields: given, port }, path, refuse);
}

function programOf(run: NonNullable<TaskSpec['run']>, { batches, cursor }: TaskSpec, at: string, refuse: ReportProblem): Program {
  const { python, typescript, command, stdin, stdout, module, sql, operator, options } = run;
  const calls = { ...(batches && { batchRows: batches === true ? BATCH_ROWS_DEFAULT : batches }), ...(cursor && { hasCursor: cursor }) };
  if (python !== undefined) return { kind: 'function', function: python, language: 'python', ...calls };
  if (typescript !== undefined) return { kind: 'function', function: typescript, language: 'typescript', ...calls };
  if (module !== undefined) return { kind: 'module', module };
  if (sql !== undefined) return { kind: 'sql', sql };
  if (operator === undefined)
    return { kind: 'command', command: command ?? [], ...(stdin ? { stdin } : {}), ...(stdout ? { stdout } : {}) };
  if (operator === 'sort') return parseSort(options, `${at}.options`, refuse);
  if (operator === 'copy') return parseCopy(options, `${at}.options`, refuse);
  if (operator === 'probe') return parseProbe(options, `${at}.options`, refuse);
  if (operator === 'query') return parseStage(options, `${at}.options`, refuse);
  refuse(`${at}.operator`, `there is no operator "${operator}", only "sort" and "copy"`);
  return { kind: 'command', command: [] };
}
