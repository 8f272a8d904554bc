import { z } from 'zod';
import { DAY_MS, parseMs } from '../../../base/units.ts';
import { TABLE_FORMATS } from '../../../datasets/contract.ts';
import { connectionName } from '../../connections-contract.ts';
import { bindingSchema, requirementsSchema, SHUFFLES, secretName, tableOptionsSchema } from '../../contract.ts';
import { REPLACED_DAYS_MAX } from '../../trials-contract.ts';
import { isInRegistry } from '../images/reference.ts';
import { STEP_TABLES_DIRECTORY } from '../job-master/pipelines.ts';
import { INSTANCES_MAX } from '../plan/shards.ts';
import { ATTEMPTS_DEFAULT } from '../task-master/failure-policy.ts';
import { RUN_FIELDS, timeSchema } from './run-fields.ts';
import {
  checksSchema,
  envSchema,
  filesSchema,
  forEachSchema,
  inputSchema,
  inputsSchema,
  mayFailSchema,
  mustBeOneOf,
  outputSchema,
  secretsSchema,
  tableFormatSchema,
} from './task-fields.ts';

// The Zod schema of job documents. It runs in workflows, which may not compile code at run time, so Zod's JIT is off.
z.config({ jitless: true });

const NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,99}$/;
const TASK_NAME = /^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$/;
const ACCESS_POINT = /^([A-Za-z0-9][A-Za-z0-9_-]{0,63}):(input|output)$/;
/** Matches the access point (an end of a pipe) of a task's input, such as `count:input`. Every name except `output` is an input. */
export const INPUT_ACCESS_POINT = /^([A-Za-z0-9][A-Za-z0-9_-]{0,63}):([A-Za-z_][A-Za-z0-9_]{0,63})$/;
const INPUT_HINT = 'must be "<task>:input", or "<task>:<name>" for a side input, whose name has letters, digits and "_"';
const PANGU_PATH = /^pangu:\/\/[^/]+\/.*/;

const panguPath = z.string().regex(PANGU_PATH, 'must be a path such as pangu://local/books/*.txt');
export const FILES_PATH = /^(pangu:\/\/[^/]+\/|file:\/\/\/.|oss:\/\/[^/]+\/)/;
const filesPath = z
  .string()
  .regex(FILES_PATH, 'must be a path such as pangu://local/books/*.txt, oss://bucket/books/*.txt or file:///data/*.txt');
const directoryPath = z
  .string()
  .regex(FILES_PATH, 'must be a directory such as pangu://local/counts, oss://bucket/counts or file:///data/counts');

const PROGRAMS = ['python', 'typescript', 'sql', 'command', 'module', 'operator'] as const;
const PROGRAM_MISSING = '"python", "typescript", "sql", "command", "module" or "operator"';
const streamSchema = z.enum(['csv', 'json']);
/** One object with optional fields. With a union, error messages could refer to an alternative that the user did not mean. */
const runSchema = z
  .strictObject(
    {
      python: z
        .string()
        .regex(/^[^#]+\.py#[^\s#.]+$/, 'must be "<file>.py#<function>"')
        .optional(),
      typescript: z
        .string()
        .regex(/^[^#]+\.[cm]?[jt]s#[A-Za-z_$][\w$]*$/, 'must be "<file>.ts#<export>"')
        .optional(),
      command: z
        .array(z.string())
        .min(1, 'must name a program')
        .superRefine(([program], context) => {
          if (program === '') context.addIssue({ code: 'custom', path: [0], message: 'must not be empty' });
        })
        .optional(),
      stdin: streamSchema.optional(),
      stdout: streamSchema.optional(),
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

/** A list of Python packages, or whether the requirement files among the task's files are installed. */
const librariesSchema = z.union([requirementsSchema, z.boolean(), z.literal('auto')], {
  error: 'must be a list such as ["pandas==2.3"], true or false',
});

/** `gang`: all instances start at once. `backup`: speculative attempts for slow instances. `virtual`: custom resources, such as GPUs. */
export const taskSchema = z.strictObject({
  run: runSchema,
  input: inputSchema.optional(),
  inputs: inputsSchema.optional(),
  output: outputSchema.optional(),
  checks: checksSchema.optional(),
  types: z.record(z.string(), tableOptionsSchema.shape.types.unwrap()).optional(),
  result: z.boolean().optional(),
  batches: z.union([z.boolean(), z.int().min(1)], { error: 'must be true, or the number of rows in a batch' }).optional(),
  forEach: forEachSchema.optional(),
  needs: z.union([z.string(), z.array(z.string())], { error: 'must be the name of a task, or a list of them' }).optional(),
  when: z.enum(['published', 'failed']).optional(),
  atOnce: z.int().min(1).optional(),
  mayFail: mayFailSchema.optional(),
  timeout: timeSchema.optional(),
  grace: timeSchema.optional(),
  cache: z.boolean().optional(),
  env: envSchema.optional(),
  secrets: secretsSchema.optional(),
  bind: bindingSchema.optional(),
  uses: z.array(connectionName).max(20).optional(),
  cursor: z.boolean().optional(),
  requirements: librariesSchema.optional(),
  package: panguPath.optional(),
  image: z
    .string()
    .refine(
      (image) => PANGU_PATH.test(image) || isInRegistry(image),
      'must be a name with a tag, such as python:3.12-slim, or a path such as pangu://local/images/a.tar',
    )
    .optional(),
  imageLogin: secretName.optional(),
  network: z.boolean().default(true),
  instances: z.custom<number | 'auto'>(isInstances, `must be "auto" or a whole number from 1 to ${INSTANCES_MAX}`).default('auto'),
  resources: z
    .strictObject({
      cpu: z.number().min(0.01, 'must be at least 0.01').default(1),
      memoryMiB: z.number().min(16, 'must be at least 16').optional(),
      virtual: z.record(z.string(), z.number().nonnegative()).default({}),
    })
    .prefault({}),
  labels: z.record(z.string(), z.string()).optional(),
  gang: z.boolean().default(false),
  retry: z
    .strictObject({
      maxAttempts: z.int().min(1).max(100).default(ATTEMPTS_DEFAULT),
      delay: timeSchema.optional(),
      memoryMiBMax: z.number().min(16).optional(),
    })
    .prefault({}),
  backup: z
    .strictObject({
      enabled: z.boolean().optional(),
      slowdown: z.number().min(1.1).default(2),
      afterFraction: z.number().min(0).max(1).default(0.5),
    })
    .prefault({}),
});

export const TABLE_NAMES = TABLE_FORMATS.map((name) => `"${name}"`);
const formatSchema = z.union([z.enum(['lines', 'file', ...TABLE_FORMATS]), z.strictObject({ fixedBytes: z.int().min(1) })], {
  error: `must be "lines", "file", ${TABLE_NAMES.join(', ')} or { "fixedBytes": n }`,
});

export const pipeSchema = z.strictObject({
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
        format: tableFormatSchema.optional(),
        partitions: z.int().min(1).max(INSTANCES_MAX).optional(),
      }),
      z.strictObject({ accessPoint: z.string().regex(INPUT_ACCESS_POINT, INPUT_HINT) }),
    ],
    { error: 'must be { "filePattern", "overwrite"?, "format"? } or { "accessPoint": "<task>:input" }' },
  ),
  shuffle: z.enum(SHUFFLES, { error: mustBeOneOf(SHUFFLES) }).optional(),
});

function isInstances(value: unknown): boolean {
  return value === 'auto' || (Number.isInteger(value) && (value as number) >= 1 && (value as number) <= INSTANCES_MAX);
}

/** Written by `feitian job submit --sign`: see submission.ts. */
export const submitterSchema = z.strictObject({
  token: z.string().max(16_384),
  proof: z.string().regex(/^[A-Za-z0-9_-]{86}$/, 'must be a signature in base64url'),
  expires: z.int().min(0),
});

const nameSchema = z.string().regex(NAME, 'must be 1 to 100 letters, digits, "_", "." or "-"');

const pipelineSchema = z.strictObject({
  workflow: z.string().min(1).max(200),
  taskQueue: z
    .string()
    .min(1)
    .max(200)
    .refine((name) => name !== 'feitian', "must be the task queue of your own worker, not Feitian's"),
  version: z.string().max(100).optional(),
  codeVersion: z.string().max(100).optional(),
});

export const jobSchema = z.strictObject({
  name: nameSchema,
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
  pipeline: pipelineSchema.optional(),
  partOf: nameSchema.optional(),
  valuesFrom: z.union([z.array(z.string().startsWith(`${STEP_TABLES_DIRECTORY}/`)).max(100), z.literal('many')]).optional(),
  requirements: librariesSchema.optional(),
  files: filesSchema.optional(),
  project: z.string().min(1).max(1_000).optional(),
  programs: panguPath.optional(),
  retryOf: z
    .string()
    .regex(/^[\w-]{1,100}$/, 'must be the run id of a failed job')
    .optional(),
  trial: z.boolean().optional(),
  promotes: z
    .string()
    .regex(/^[\w-]{1,100}$/, 'must be the run id of a trial')
    .optional(),
  keepReplaced: z
    .string()
    .refine((time) => parseMs(time)! <= REPLACED_DAYS_MAX * DAY_MS, `must be a time from "0s" to "${REPLACED_DAYS_MAX}d"`)
    .optional(),
  fresh: z.union([z.boolean(), z.array(z.string())], { error: 'must be true, or a list of tasks' }).optional(),
  submitter: submitterSchema.optional(),
});
export type Pipe = z.output<typeof pipeSchema>;
export type TaskSpec = z.output<typeof taskSchema>;
/** The usable parts of a document. An invalid pipe is undefined. */
export type UsableDocument = Omit<z.output<typeof jobSchema>, 'pipes'> & { pipes: (Pipe | undefined)[] };
