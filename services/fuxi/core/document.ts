/**
 * Parses job documents. The input is any JSON value. The result is a `Job` with all defaults filled in and every pipe turned into the input or
 * output of a task, or else a list of all problems, each with its path in the document.
 * It runs in the workflow, and also in `feitian job submit` before anything is sent.
 */
import { z } from 'zod';
import { issueProblems, type Problem } from '../../base/problems.ts';
import { timetableOf } from '../../base/timetable.ts';
import { parseMs } from '../../base/units.ts';
import { type InputFormat, TABLE_FORMATS, type TableFormat } from '../../datasets/contract.ts';
import { isObject } from '../../datasets/core/object-path.ts';
import { isShared } from '../../datasets/core/shared-path.ts';
import {
  outputsOf,
  type Program,
  type Resources,
  SANDBOX_NODE_LABEL,
  SHUFFLES,
  type Shuffle,
  type TableOptions,
  tableOptionsSchema,
} from '../contract.ts';
import { completeCopy, parseCopy } from './copy-task.ts';
import { findCycle, topologicalOrder } from './dag.ts';
import { ATTEMPTS_DEFAULT } from './failure-policy.ts';
import { dateOf, isDated, localMsOf } from './job-dates.ts';
import { splitPartitions } from './partition-task.ts';
import { fillDocument, variablesOf } from './placeholders.ts';
import { type After, groupAndName, isSeveralTimesADay, RUN_FIELDS, runFieldsSchema, timeSchema } from './run-fields.ts';
import { INSTANCES_IN_JOB_MAX } from './shards.ts';
import { parseSort, splitSort } from './sort-task.ts';
import { checkStage, parseStage } from './stage-task.ts';
import type { SubmitterStatement } from './submission.ts';
import { tableProblem } from './table-problem.ts';

// Workflows may not compile code at run time. Zod's interpreter gives the same results.
z.config({ jitless: true });

export const INSTANCES_MAX = 100_000;
export const TASKS_MAX = 100;

const NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,99}$/;
const TASK_NAME = /^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$/;
const ACCESS_POINT = /^([A-Za-z0-9][A-Za-z0-9_-]{0,63}):(input|output)$/;
/** The access point of a task's input, such as `count:input`. Every name except `output` is an input. */
const INPUT = /^([A-Za-z0-9][A-Za-z0-9_-]{0,63}):([A-Za-z_][A-Za-z0-9_]{0,63})$/;
const INPUT_HINT = 'must be "<task>:input", or "<task>:<name>" for a side input, whose name has letters, digits and "_"';
const PANGU_PATH = /^pangu:\/\/[^/]+\/.*/;

const panguPath = z.string().regex(PANGU_PATH, 'must be a path such as pangu://local/books/*.txt');
const FILES_PATH = /^(pangu:\/\/[^/]+\/|file:\/\/\/.|oss:\/\/[^/]+\/)/;
const filesPath = z
  .string()
  .regex(FILES_PATH, 'must be a path such as pangu://local/books/*.txt, oss://bucket/books/*.txt or file:///data/*.txt');
const directoryPath = z
  .string()
  .regex(FILES_PATH, 'must be a directory such as pangu://local/counts, oss://bucket/counts or file:///data/counts');

const PROGRAMS = ['command', 'module', 'sql', 'operator'] as const;
const PROGRAM_MISSING = 'a "command", a "module", "sql" or an "operator"';
/** One object with optional fields. With a union, error messages could refer to an alternative that the user did not mean. */
const runSchema = z
  .strictObject(
    {
      command: z
        .array(z.string())
        .min(1, 'must name a program')
        .superRefine(([program], context) => {
          if (program === '') context.addIssue({ code: 'custom', path: [0], message: 'must not be empty' });
        })
        .optional(),
      module: z
        .string()
        .regex(/^[^#]+#[A-Za-z_$][\w$]*$/, 'must be "<file>.ts#<export>"')
        .optional(),
      sql: z.string().regex(/\S/, 'must be a query').optional(),
      operator: z.string().optional(),
      options: z.record(z.string(), z.unknown()).optional(),
    },
    { error: (issue) => (issue.code === 'invalid_type' ? `must be an object with ${PROGRAM_MISSING}` : undefined) },
  )
  .refine((run) => PROGRAMS.filter((program) => run[program] !== undefined).length === 1, `must have exactly one of ${PROGRAM_MISSING}`);

const taskSchema = z.strictObject({
  run: runSchema,
  package: panguPath.optional(),
  image: panguPath.optional(),
  network: z.boolean().default(true),
  instances: z.custom<number | 'auto'>(isInstances, `must be "auto" or a whole number from 1 to ${INSTANCES_MAX}`).default('auto'),
  resources: z
    .strictObject({
      cpu: z.number().min(0.01, 'must be at least 0.01').default(1),
      memoryMiB: z.number().min(16, 'must be at least 16').default(256),
      virtual: z.record(z.string(), z.number().nonnegative()).default({}),
    })
    .prefault({}),
  labels: z.record(z.string(), z.string()).optional(),
  gang: z.boolean().default(false),
  retry: z.strictObject({ maxAttempts: z.int().min(1).max(100).default(ATTEMPTS_DEFAULT) }).prefault({}),
  backup: z
    .strictObject({
      enabled: z.boolean().default(true),
      slowdown: z.number().min(1.1).default(2),
      afterFraction: z.number().min(0).max(1).default(0.5),
    })
    .prefault({}),
});

const tableNames = TABLE_FORMATS.map((name) => `"${name}"`);
const formatSchema = z.union([z.enum(['lines', 'file', ...TABLE_FORMATS]), z.strictObject({ fixedBytes: z.int().min(1) })], {
  error: `must be "lines", "file", ${tableNames.join(', ')} or { "fixedBytes": n }`,
});
const resultSchema = z.enum(TABLE_FORMATS, { error: `must be ${tableNames.join(', ').replace(/, ([^,]*)$/, ' or $1')}` });

const pipeSchema = z.strictObject({
  source: z.union(
    [
      z.strictObject({
        filePattern: filesPath,
        format: formatSchema.default('lines'),
        table: tableOptionsSchema.optional(),
        splitBytes: z.int().min(1).optional(),
      }),
      z.strictObject({ accessPoint: z.string().regex(ACCESS_POINT, 'must be "<task>:output"') }),
    ],
    { error: 'must be { "filePattern", "format"? } or { "accessPoint": "<task>:output" }' },
  ),
  destination: z.union(
    [
      z.strictObject({
        filePattern: directoryPath,
        overwrite: z.boolean().default(false),
        format: resultSchema.optional(),
        partitions: z.int().min(1).max(INSTANCES_MAX).optional(),
      }),
      z.strictObject({ accessPoint: z.string().regex(INPUT, INPUT_HINT) }),
    ],
    { error: 'must be { "filePattern", "overwrite"?, "format"? } or { "accessPoint": "<task>:input" }' },
  ),
  shuffle: z
    .enum(SHUFFLES, {
      error: `must be ${SHUFFLES.map((name) => `"${name}"`)
        .join(', ')
        .replace(/, ([^,]*)$/, ' or $1')}`,
    })
    .optional(),
});

function isInstances(value: unknown): boolean {
  return value === 'auto' || (Number.isInteger(value) && (value as number) >= 1 && (value as number) <= INSTANCES_MAX);
}

/** Written by `feitian job submit --sign`: see submission.ts. */
const submitterSchema = z.strictObject({
  token: z.string().max(16_384),
  proof: z.string().regex(/^[A-Za-z0-9_-]{86}$/, 'must be a signature in base64url'),
  expires: z.int().min(0),
});

export const jobSchema = z.strictObject({
  name: z.string().regex(NAME, 'must be 1 to 100 letters, digits, "_", "." or "-"'),
  user: z.string().min(1).max(100).default('default'),
  quotaGroup: z
    .string()
    .min(1)
    .max(100)
    .refine((name) => name.split('/').every((part) => !['', '.', '..'].includes(part)), 'must be a name such as "research/search"')
    .default('default'),
  priority: z.int().min(0).max(9).default(5),
  timeout: timeSchema.optional(),
  ...RUN_FIELDS,
  tasks: z.record(z.string().regex(TASK_NAME, 'a task name is 1 to 64 letters, digits, "_" or "-"'), taskSchema),
  pipes: z.array(pipeSchema).default([]),
  programs: panguPath.optional(),
  retryOf: z
    .string()
    .regex(/^[\w-]{1,100}$/, 'must be the run id of a failed job')
    .optional(),
  submitter: submitterSchema.optional(),
});
type Document = z.output<typeof jobSchema>;
/** The usable parts of a document. An invalid pipe is undefined. */
type Readable = Omit<Document, 'pipes'> & { pipes: (Document['pipes'][number] | undefined)[] };

/** Limits on the reported problems: users read only the first ones, and a Temporal failure has a maximum size. */
const REPORTED_PROBLEMS_MAX = 50;
const PROBLEM_TEXT_MAX = 300;

export interface FileSource {
  filePattern: string;
  /** Length of a split. @default the file's chunk length */
  splitBytes?: number;
}

export interface FilesInput {
  kind: 'files';
  sources: FileSource[];
  format: InputFormat;
  /** The document's options for reading the files as a table. */
  table?: TableOptions;
}

export type TaskSource = { kind: 'none' } | FilesInput | { kind: 'shuffle'; from: string[] };

export type TaskDestination = { kind: 'none' } | OneDestination | { kind: 'several'; outputs: OneDestination[] };

export type OneDestination =
  /** `by`: absent for `hash`. `asIs`: records are not combined. */
  | { kind: 'shuffle'; to: string; by?: Shuffle; asIs?: true }
  /** `partitions` is set only until `splitPartitions` has added a task that writes them. */
  | { kind: 'files'; directory: string; overwrite: boolean; format?: TableFormat; partitions?: number };

export interface Task {
  name: string;
  program: Program;
  package?: string;
  /** A `.tgz` with the files that were uploaded with the job, for a task without `package`. */
  programs?: string;
  /** A tar in Pangu with the root file system that its command runs in. */
  image?: string;
  /** Set to false if the command can't reach any network. */
  network?: false;
  /** The date and the parameters of the job, for the environment of its program. */
  variables?: Record<string, string>;
  instances: number | 'auto';
  resources: Resources;
  labels?: Record<string, string>;
  /** All instances start at once. */
  gang?: true;
  maxAttempts: number;
  backup: { enabled: boolean; slowdown: number; afterFraction: number };
  input: TaskSource;
  /** Files that each instance reads in full, by name. */
  sideInputs?: Record<string, FilesInput>;
  output: TaskDestination;
}

export interface Job {
  name: string;
  user: string;
  quotaGroup: string;
  priority: number;
  /** The job fails if its tasks have not ended this long after its start. */
  timeoutMs?: number;
  /** The local time that the job runs for (job-dates.ts). */
  date?: string;
  parameters?: Record<string, string>;
  after?: After;
  /** The job's deadline, and its time zone. */
  due?: { at: string; timezone: string };
  /** Run id of a failed run of the same job. The outputs of its finished tasks are reused. */
  retryOf?: string;
  tasks: Record<string, Task>;
  /** Task names in topological order: each comes after all tasks that it reads from. */
  order: string[];
  submitter?: SubmitterStatement;
}

export type ParsedJob = { ok: true; job: Job } | { ok: false; problems: Problem[] };

export function parseJob(document: unknown): ParsedJob {
  const parsed = isDated(document) ? readDatedJob(document) : readJob(document);
  return parsed.ok ? parsed : { ok: false, problems: bounded(parsed.problems) };
}

function bounded(problems: Problem[]): Problem[] {
  const short = (text: string): string => (text.length > PROBLEM_TEXT_MAX ? `${text.slice(0, PROBLEM_TEXT_MAX)}…` : text);
  const reported = problems.slice(0, REPORTED_PROBLEMS_MAX).map(({ path, message }) => ({ path: short(path), message: short(message) }));
  const more = problems.length - reported.length;
  return more > 0 ? [...reported, { path: '', message: `and ${more} more problems` }] : reported;
}

/** Placeholder date for validation only. The workflow sets the real date before it parses a document. */
const ANY_DATE = '2000-01-01';

function readDatedJob(document: Readonly<Record<string, unknown>>): ParsedJob {
  const date = RUN_FIELDS.date.safeParse(document.date).data ?? ANY_DATE;
  const given = RUN_FIELDS.parameters.safeParse(document.parameters);
  if (!given.success) {
    // Report only the parameters. Paths would look invalid too, because their placeholders are not filled in.
    const { problems } = readJob(document) as { problems: Problem[] };
    return { ok: false, problems: problems.filter(({ path }) => path.startsWith('parameters')) };
  }
  const values = { date, timetable: timetableOf(document), parameters: given.data ?? {} };
  const { filled, problems } = fillDocument(document, values);
  if (problems.length > 0) return { ok: false, problems };
  const parsed = readJob(filled);
  if (!parsed.ok) return parsed;
  const { after, due, schedule, timezone = 'UTC' } = runFieldsSchema.parse(filled);
  const job: Job = { ...parsed.job, date: dateOf(localMsOf(date)), ...(due === undefined ? {} : { due: { at: due, timezone } }) };
  if (given.data) job.parameters = given.data as Record<string, string>;
  const variables = variablesOf(values);
  for (const task of Object.values(job.tasks)) task.variables = variables;
  if (!after) return { ok: true, job };
  const unclear = schedule && isSeveralTimesADay(schedule.cron) ? after.jobs.findIndex((each) => !each.includes('@')) : -1;
  if (unclear >= 0) {
    const name = after.jobs[unclear];
    const message = `must say which run it means, since this job runs several times a day: ${name}@{date}T{hour}, or ${name}@{date}`;
    return { ok: false, problems: [{ path: `after.jobs[${unclear}]`, message }] };
  }
  const jobs = after.jobs
    .map((each) => each.split('@'))
    .map(([path, day = date.slice(0, 10)]) => ({ ...groupAndName(path!), date: day, parameters: job.parameters ?? {} }));
  return { ok: true, job: { ...job, after: { jobs, files: after.files, timeoutMs: parseMs(after.timeout)! } } };
}

function readJob(document: unknown): ParsedJob {
  const parsed = jobSchema.safeParse(document);
  const hidden = hiddenTasks(document);
  if (parsed.success && hidden.length === 0) return connect(parsed.data);
  const problems = [...(parsed.success ? [] : parsed.error.issues.flatMap((issue) => problemsOf(issue, document))), ...hidden];
  const more = connect(readable(document));
  const reported = (path: string): boolean => problems.some((problem) => problem.path === path || problem.path.startsWith(`${path}.`));
  return { ok: false, problems: [...problems, ...(more.ok ? [] : more.problems.filter(({ path }) => !reported(path)))] };
}

/** Takes the usable parts of a document that has problems, so that the checks on tasks and pipes can report their problems at the same time. */
function readable(document: unknown): Readable {
  const { tasks, pipes } = (document ?? {}) as { tasks?: unknown; pipes?: unknown };
  const anything: z.output<typeof taskSchema> = taskSchema.parse({ run: { command: ['unreadable'] } });
  const named = typeof tasks === 'object' && tasks !== null && !Array.isArray(tasks) ? Object.entries(tasks) : [['', undefined] as const];
  return {
    name: '',
    user: '',
    quotaGroup: '',
    priority: 0,
    tasks: Object.fromEntries(
      named.map(([name, task]) => [name, taskSchema.safeParse(task).data ?? { ...anything, run: readableRun(task) }]),
    ),
    pipes: Array.isArray(pipes) ? pipes.map((pipe) => pipeSchema.safeParse(pipe).data ?? readablePipe(pipe)) : [],
  };
}

function readableRun(task: unknown): z.output<typeof runSchema> {
  const operator = fieldOf(fieldOf(task, 'run'), 'operator');
  return typeof operator === 'string' ? { operator } : { command: ['unreadable'] };
}

/** The source and destination of a pipe, if both can be read. */
function readablePipe(pipe: unknown): Readable['pipes'][number] {
  const end = (side: unknown) => {
    const [filePattern, accessPoint] = [fieldOf(side, 'filePattern'), fieldOf(side, 'accessPoint')];
    if (typeof filePattern === 'string' && FILES_PATH.test(filePattern)) return { filePattern, overwrite: false };
    return typeof accessPoint === 'string' && INPUT.test(accessPoint) ? { accessPoint } : undefined;
  };
  const [source, destination] = [end(fieldOf(pipe, 'source')), end(fieldOf(pipe, 'destination'))];
  if (!source || !destination) return undefined;
  // Its problems were already reported, so assume that the rest is correct.
  const from = 'filePattern' in source ? { ...source, format: 'lines' as const } : source;
  return { source: from, destination, ...('accessPoint' in source && 'accessPoint' in destination ? { shuffle: 'hash' as const } : {}) };
}

function fieldOf(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null && Object.hasOwn(value, name) ? (value as Record<string, unknown>)[name] : undefined;
}

/** Zod skips the key `__proto__` in every record, so check for it here. */
function hiddenTasks(document: unknown): Problem[] {
  const tasks = fieldOf(document, 'tasks');
  const hidden = typeof tasks === 'object' && tasks !== null && Object.hasOwn(tasks, '__proto__');
  return hidden ? [{ path: 'tasks.__proto__', message: 'is not a valid task name' }] : [];
}

function connect(document: Readable): ParsedJob {
  const problems: Problem[] = [];
  const refuse = (path: string, message: string): void => void problems.push({ path, message });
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

  const known = (accessPoint: string, side: 'input' | 'output', path: string): Task | undefined => {
    const [, name, port] = INPUT.exec(accessPoint)!;
    const fits = (port === 'output') === (side === 'output');
    if (!fits) refuse(path, `must be "<task>:${side}", not "${accessPoint}"`);
    // If `tasks` itself is invalid, that is already reported.
    else if (!Object.hasOwn(document.tasks, name!) && !names.includes(''))
      refuse(path, `there is no task "${name}"; the tasks are ${names.join(', ')}`);
    return fits && Object.hasOwn(tasks, name!) ? tasks[name!] : undefined;
  };

  for (const [i, pipe] of document.pipes.entries()) {
    const at = `pipes[${i}]`;
    if (!pipe) continue;
    const { source, destination } = pipe;
    if ('filePattern' in source && 'filePattern' in destination) {
      refuse(at, 'connects files to files; put a task between them, such as one with "operator": "copy"');
      continue;
    }
    const between = 'accessPoint' in source && 'accessPoint' in destination;
    if (between && !pipe.shuffle) refuse(`${at}.shuffle`, 'a pipe between tasks needs "shuffle", such as "hash"');
    if (!between && pipe.shuffle) refuse(`${at}.shuffle`, 'only a pipe between two tasks can shuffle');

    const from = 'accessPoint' in source ? known(source.accessPoint, 'output', `${at}.source.accessPoint`) : undefined;
    const to = 'accessPoint' in destination ? known(destination.accessPoint, 'input', `${at}.destination.accessPoint`) : undefined;
    if (to && 'accessPoint' in destination && !destination.accessPoint.endsWith(':input')) {
      if ('filePattern' in source) addSideInput(to, destination.accessPoint, source, at, refuse);
      else refuse(`${at}.destination.accessPoint`, `must be "${to.name}:input"; only files can go to a side input`);
      continue;
    }
    if (from) {
      if ('filePattern' in destination) addOutput(from, fileOutput(from, destination, `${at}.destination`, refuse), at, refuse);
      else if (to) {
        const by = pipe.shuffle && pipe.shuffle !== 'hash' ? { by: pipe.shuffle } : {};
        addOutput(from, { kind: 'shuffle', to: to.name, ...by }, at, refuse);
      }
    }
    if (to && 'filePattern' in source) addFiles(to, source, at, refuse);
    if (to && from && 'accessPoint' in destination) {
      if (to.input.kind === 'files')
        refuse(`${at}.destination.accessPoint`, `${to.name}:input already reads files; it can't read a shuffle too`);
      else {
        const others = to.input.kind === 'shuffle' ? to.input.from : [];
        const problem = whyNotTogether([...others.map((name) => shuffleBetween(tasks[name]!, to.name)), pipe.shuffle ?? 'hash']);
        if (problem) refuse(`${at}.shuffle`, `${to.name}:input ${problem}`);
        to.input = { kind: 'shuffle', from: [...new Set([...others, from.name])] };
      }
    }
  }

  for (const [i, pipe] of document.pipes.entries()) {
    const [, name, port] = (pipe && 'accessPoint' in pipe.destination && INPUT.exec(pipe.destination.accessPoint)) || [];
    const task = name !== undefined && Object.hasOwn(tasks, name) ? tasks[name]! : undefined;
    if (task?.sideInputs && Object.hasOwn(task.sideInputs, port!) && task.input.kind === 'none')
      refuse(`pipes[${i}].destination.accessPoint`, `makes "${port}" a side input of ${name}, which also needs a pipe to "${name}:input"`);
  }
  for (const task of Object.values(tasks)) {
    const { program } = task;
    const isOperator = 'operator' in program;
    if (isOperator && program.operator === 'copy') tasks[task.name] = completeCopy(task, program, refuse);
    else if (isOperator && program.operator === 'sort') for (const part of splitSort(task, program, refuse)) tasks[part.name] = part;
    else if (isOperator && program.operator === 'query') checkStage(task, document.tasks, refuse);
    else for (const part of splitPartitions(task)) tasks[part.name] = part;
  }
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

/** Adds the sandbox node label if the task uses an image or disables the network. */
function labelsOf({ labels, image, network }: z.output<typeof taskSchema>): { labels?: Record<string, string> } {
  if (image === undefined && network) return labels ? { labels } : {};
  return { labels: { ...labels, ...SANDBOX_NODE_LABEL } };
}

/** Only a command can be isolated. Other programs run in Feitian's own process, which needs its files and access to Pangu. */
function refuseIsolation({ image, network }: z.output<typeof taskSchema>, at: string, refuse: Refuse): void {
  if (image !== undefined) refuse(`${at}.image`, 'only a "command" can run in an image');
  if (!network) refuse(`${at}.network`, 'only a "command" can run without the network');
}

function programOf({ command, module, sql, operator, options }: z.output<typeof runSchema>, at: string, refuse: Refuse): Program {
  if (module !== undefined) return { module };
  if (sql !== undefined) return { sql };
  if (operator === undefined) return { command: command ?? [] };
  if (operator === 'sort') return parseSort(options, `${at}.options`, refuse);
  if (operator === 'copy') return parseCopy(options, `${at}.options`, refuse);
  if (operator === 'query') return parseStage(options, `${at}.options`, refuse);
  refuse(`${at}.operator`, `there is no operator "${operator}", only "sort" and "copy"`);
  return { command: [] };
}

type Refuse = (path: string, message: string) => void;

/** The output of a task that is published, if there is one. */
export const publishedOutput = ({ output }: Task): (OneDestination & { kind: 'files' }) | undefined =>
  outputsOf<OneDestination>(output).find((one) => one.kind === 'files');

/** The output of a task that another task reads, and its position among the outputs. */
export function outputTo({ output }: Task, reader: string): { output: OneDestination & { kind: 'shuffle' }; position: number } | undefined {
  for (const [position, one] of outputsOf<OneDestination>(output).entries())
    if (one.kind === 'shuffle' && one.to === reader) return { output: one, position };
  return undefined;
}

/** How the records of one task reach another. */
export const shuffleBetween = (task: Task, reader: string): Shuffle => outputTo(task, reader)?.output.by ?? 'hash';

function addOutput(task: Task, added: OneDestination, at: string, refuse: Refuse): void {
  const outputs = outputsOf<OneDestination>(task.output);
  if (added.kind === 'shuffle' && outputTo(task, added.to)) return refuse(at, `${task.name} already has a pipe to ${added.to}`);
  if (added.kind === 'files' && publishedOutput(task))
    return refuse(`${at}.destination.filePattern`, `the output of ${task.name} already goes to a directory, and it can go to only one`);
  const all = added.kind === 'files' ? [added, ...outputs] : [...outputs, added];
  task.output = all.length === 1 ? added : { kind: 'several', outputs: all };
}

/** Explains why these shuffles can't feed one input. Their records are merged by key, so they must be partitioned alike or broadcast. */
function whyNotTogether(shuffles: Shuffle[]): string | undefined {
  if (shuffles.length > 1 && shuffles.includes('one-to-one')) return 'reads "one-to-one", so it can have only one pipe';
  if (shuffles.includes('hash') && shuffles.includes('range')) return 'can\'t read both "hash" and "range"';
  return undefined;
}

interface PipeSource {
  filePattern: string;
  format: z.output<typeof formatSchema>;
  table?: TableOptions | undefined;
  splitBytes?: number | undefined;
}

function addFiles(task: Task, source: PipeSource, at: string, refuse: Refuse): void {
  if (task.input.kind === 'shuffle') return refuse(at, `${task.name}:input already reads a shuffle; it can't read files too`);
  task.input = withFiles(task, 'input', task.input.kind === 'files' ? task.input : undefined, source, at, refuse);
}

function addSideInput(task: Task, accessPoint: string, source: PipeSource, at: string, refuse: Refuse): void {
  const name = accessPoint.slice(task.name.length + 1);
  if ('operator' in task.program)
    return refuse(`${at}.destination.accessPoint`, `must be "${task.name}:input"; "${task.program.operator}" has no side inputs`);
  task.sideInputs = { ...task.sideInputs, [name]: withFiles(task, name, task.sideInputs?.[name], source, at, refuse) };
}

function withFiles(task: Task, name: string, input: FilesInput | undefined, source: PipeSource, at: string, refuse: Refuse): FilesInput {
  const format: InputFormat =
    typeof source.format === 'string' ? { kind: source.format } : { kind: 'fixed', bytes: source.format.fixedBytes };
  if (isObject(source.filePattern) && isCopy(task.program))
    refuse(`${at}.source.filePattern`, '"copy" does not read objects; any S3 client does');
  const unread = whyUnreadable(task.program, format);
  if (unread) refuse(`${at}.source.format`, unread);
  const { table } = source;
  const mismatch = tableProblem(format, table, input ? input.table : 'none');
  if (mismatch) refuse(`${at}.source.table`, mismatch);
  const added: FileSource = { filePattern: source.filePattern, ...(source.splitBytes ? { splitBytes: source.splitBytes } : {}) };
  if (input && JSON.stringify(input.format) !== JSON.stringify(format))
    refuse(`${at}.source.format`, `${task.name}:${name} already has another format; all files of an input must have the same`);
  return { kind: 'files', sources: [...(input?.sources ?? []), added], format, ...(table ? { table } : {}) };
}

function whyUnreadable(program: Program, { kind }: InputFormat): string | undefined {
  if ('sql' in program) return kind === 'fixed' || kind === 'file' ? `SQL reads "lines", ${tableNames.join(', ')}` : undefined;
  if (isCopy(program)) return kind === 'lines' || kind === 'file' ? undefined : '"copy" copies files as they are; leave out "format"';
  if ('operator' in program && kind === 'file') return '"sort" reads "lines" or { "fixedBytes": n }';
  return isTable(kind) ? `only a task with "sql" reads "${kind}"; a command or module gets the text with "lines"` : undefined;
}

const isCopy = (program: Program): boolean => 'operator' in program && program.operator === 'copy';
const isStage = (program: Program): boolean => 'operator' in program && program.operator === 'query';
const isTable = (kind: string): kind is TableFormat => (TABLE_FORMATS as readonly string[]).includes(kind);

interface PipeDestination {
  filePattern: string;
  overwrite: boolean;
  format?: TableFormat | undefined;
  partitions?: number | undefined;
}

function fileOutput(
  { program }: Task,
  { filePattern, overwrite, format, partitions }: PipeDestination,
  at: string,
  refuse: Refuse,
): OneDestination {
  const path = `${at}.filePattern`;
  if (format && !('sql' in program) && !isStage(program))
    refuse(`${at}.format`, `only a task with "sql" writes "${format}"; other programs write their own bytes`);
  if (partitions && format) refuse(`${at}.partitions`, 'are files with a key and a value in each line; leave out "format"');
  if (partitions && 'operator' in program)
    refuse(`${at}.partitions`, `can't divide the output of "${program.operator}", which has no keys; leave it out`);
  if (isShared(filePattern) && !isCopy(program))
    refuse(
      path,
      'only the operator "copy" writes to file://, where output can\'t appear all at once; write to pangu://, and copy it with another job',
    );
  if (isObject(filePattern) && isCopy(program)) refuse(path, '"copy" does not write objects; any S3 client does');
  const directory = filePattern.replace(/\/+$/, '');
  const segments = directory.split('/').slice(3);
  if (segments.length === 0) refuse(path, 'must name a directory below the root');
  if (segments[0] === '.fuxi') refuse(path, '/.fuxi is reserved for private files of jobs');
  if (/[*?[\]{}]/.test(directory)) refuse(path, 'must be one directory, without wildcards');
  if (segments.some((segment) => segment === '.' || segment === '..' || segment === '')) refuse(path, 'has an empty segment, "." or ".."');
  return { kind: 'files', directory, overwrite, ...(format ? { format } : {}), ...(partitions ? { partitions } : {}) };
}

function refuseClashingOutputs(document: Readable, refuse: Refuse): void {
  const seen: { directory: string; at: string }[] = [];
  for (const [i, pipe] of document.pipes.entries()) {
    if (!pipe || !('filePattern' in pipe.destination)) continue;
    const at = `pipes[${i}].destination.filePattern`;
    const directory = `${pipe.destination.filePattern.replace(/\/+$/, '')}/`;
    const other = seen.find((earlier) => directory.startsWith(earlier.directory) || earlier.directory.startsWith(directory));
    if (other) refuse(at, `overlaps with the destination of ${other.at}`);
    seen.push({ directory, at });
  }
}

/** Turns a Zod issue into problems with paths. For a union, it reports the problems of the alternative that fits the document best. */
function problemsOf(issue: z.core.$ZodIssue, document: unknown): Problem[] {
  if (issue.code === 'invalid_union') {
    const closest = [...issue.errors]
      .filter((errors) => errors.some((error) => error.path.length > 0))
      .sort((a, b) => mismatchScore(a) - mismatchScore(b))[0];
    const value = at(document, issue.path);
    if (closest && typeof value === 'object' && value !== null)
      return closest.flatMap((error) => problemsOf({ ...error, path: [...issue.path, ...error.path] } as z.core.$ZodIssue, document));
  }
  return issueProblems(issue);
}

/** How badly an alternative fits. Missing and unknown fields count more than a bad value in a known field. */
function mismatchScore(errors: z.core.$ZodIssue[]): number {
  return errors.reduce((sum, error) => {
    if (error.code === 'unrecognized_keys') return sum + 10 * error.keys.length;
    return sum + (error.code === 'invalid_type' && error.input === undefined ? 10 : 1);
  }, 0);
}

function at(value: unknown, path: PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (inner, key) => (typeof inner === 'object' && inner !== null ? (inner as Record<PropertyKey, unknown>)[key] : undefined),
    value,
  );
}
