/**
 * Lineage: what made each published output, and whether it is still up to date. An *output* is a directory, a prefix of objects, a SQL table or a
 * partition. Its *record* describes its latest publication only, so a job that replaces the same output every day has one record.
 *
 * A caller gets the records of the outputs that it may read. `withheld` counts the others.
 */

import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { quotaResource } from '../fuxi/master-contract.ts';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';

/** The most records in each list of `describe`. */
export const LISTED_MAX = 500;

export const LINEAGE_CODES = [
  'InvalidTarget', // no such path, table or partition column
  'NotListed', // the bucket of a connection did not answer, or refused
  'TooManyRecords', // the reply would be too large
  'OutputChanged', // a publication meant to leave an output as it was, but somebody has changed it meanwhile
  'ReadChanged', // data that the job has read and would replace was changed meanwhile
  'EarlierReadChanged', // the same for data that an earlier step of its pipeline has read
  'CannotUndo', // something else has written there since, or what was replaced is gone
  'RolledBack', // the preview of an undo has succeeded
] as const;

export class LineageError extends FeitianError<(typeof LINEAGE_CODES)[number]> {
  static readonly codes = LINEAGE_CODES;
}

const textsSchema = z.record(z.string(), z.string());

export const outputSchema = z.object({
  /** `/a/b` for a directory, `oss://bucket/a/b` for a prefix, or the name of a SQL table. */
  location: z.string().min(1).max(8192),
  /** The values of the partition columns. Absent for a whole table. */
  partition: textsSchema.optional(),
});
export type Output = z.output<typeof outputSchema>;

/** `unknown`: nothing has changed as far as versions tell, but the output depends on something that has none. */
export const FRESHNESS = ['fresh', 'unknown', 'stale'] as const;
export type Freshness = (typeof FRESHNESS)[number];

export const STALE_REASONS = [
  'outputChanged',
  'outputGone',
  'inputNew',
  'inputChanged',
  'inputGone',
  'inputStale',
  'programChanged',
] as const;
export const UNKNOWN_REASONS = ['unversioned', 'untracked', 'inputUnknown'] as const;

const reasonSchema = z.object({
  kind: z.enum([...STALE_REASONS, ...UNKNOWN_REASONS]),
  /** The file, table or output that the reason is about; for `untracked` and `programChanged`, a sentence. Absent if the caller may not read it. */
  subject: z.string().optional(),
  /** How many further files of the same input have this reason, but are not listed. */
  more: z.int().optional(),
  /** Rows of the input were removed, and not by a job. `certain`: the run's days, or a whole partition or directory, are gone. */
  deletion: z.enum(['certain', 'possible']).optional(),
});
export type Reason = z.output<typeof reasonSchema>;

export const runSchema = z.object({
  job: z.string(),
  quotaGroup: z.string(),
  workflowId: z.string(),
  runId: z.string(),
  /** The run of the pipeline's workflow, if the job is a step of one. */
  parentRunId: z.string().optional(),
  /** `date`, `period`, `isDated` and `parameters` are as in Shennong's record of the run. */
  date: z.string(),
  period: z.string(),
  isDated: z.boolean(),
  parameters: textsSchema,
});
export type Run = z.output<typeof runSchema>;

/** `copy`: a mirror keeps the table equal to its source. Directories and objects are always replaced. */
export const WRITE_MODES = ['replace', 'merge', 'append', 'copy'] as const;
export type WriteMode = (typeof WRITE_MODES)[number];

export const recordSchema = runSchema.extend({
  output: outputSchema,
  /** A hash of the names and versions of the output's files, as they were published. */
  version: z.string(),
  publishedAtMs: z.number(),
  task: z.string(),
  /** How the run has written the output. The records of releases before 0.5 lack it. */
  mode: z.enum(WRITE_MODES).optional(),
  /** The columns by which a merge or a copy has matched rows. */
  key: z.array(z.string()).optional(),
  description: z.string().optional(),
  /** The versions of the programs of the task and of its ancestors, by task. `lineage --json` shows them, so they have names for keys. */
  programs: z.record(z.string(), textsSchema),
});
export type LineageRecord = z.output<typeof recordSchema>;

/** Lineage judges data alone. The service `states` adds `programChanged`, from the job's schedule. */
export const checkedRecordSchema = recordSchema.extend({
  freshness: z.enum(FRESHNESS),
  reasons: z.array(reasonSchema),
  /** The outputs of the run that it has also read. Another run would apply its change to them once more. */
  ownInputs: z.array(outputSchema).optional(),
  /** Another job has made one of its inputs from the output of this run, or of a later period. */
  isFedBack: z.literal(true).optional(),
  /** It is a copy that its mirror no longer keeps. */
  isAbandoned: z.literal(true).optional(),
  /** Its table is late (services/repair/core/late-records.ts). `freshness` only compares it with its inputs. */
  isLate: z.literal(true).optional(),
  /** It has rows of earlier merges, whose inputs are not recorded. */
  hasEarlierRows: z.literal(true).optional(),
});
export type CheckedRecord = z.output<typeof checkedRecordSchema>;

const inputSchema = z.object({
  /** The file pattern or the SQL table. Absent if the caller may not read it. */
  source: z.string().optional(),
  /** The number of files, or of a table's partitions. */
  files: z.int(),
  /** A hash of the names and versions of the files, as they were read. */
  version: z.string(),
  /** The recorded outputs among these files. */
  outputs: z.array(outputSchema),
});
export type RecordedInput = z.output<typeof inputSchema>;

const checkedRecordsSchema = z.object({ records: z.array(checkedRecordSchema), withheld: z.int() });

const describedRecordSchema = checkedRecordSchema.extend({
  inputs: z.array(inputSchema),
  /** The outputs of the same job that it is directly made from. Their inputs are among its own. */
  madeFrom: z.array(outputSchema).optional(),
  /** For the copy of a mirror: the time at which its source had its present rows. Absent after an edit, and if it is unknown. */
  snapshotAtMs: z.number().optional(),
});

export const lineageSchema = z.object({
  /** The outputs at, above or below the target. */
  records: z.array(describedRecordSchema),
  /** The outputs that those were made from, directly or not. */
  upstream: z.array(describedRecordSchema),
  /** The outputs that were made directly from the target. */
  downstream: z.array(checkedRecordSchema),
  /** The records beyond `LISTED_MAX`: the oldest ones, and those furthest upstream. */
  omitted: z.int(),
  withheld: z.int(),
});
export type Lineage = z.output<typeof lineageSchema>;

const tablePublisherSchema = z.object({ table: z.string(), job: z.string(), quotaGroup: z.string(), description: z.string().nullable() });
export type TablePublisher = z.output<typeof tablePublisherSchema>;

/** One job of a pipeline's run. `plan` is the encoded job, if it was asked for and is still kept. */
const stepJobSchema = z.object({ parentRunId: z.string(), names: z.array(z.string()), plan: z.unknown().optional() });
export type StepJob = z.output<typeof stepJobSchema>;

/** The role `shennong` serves these calls. Errors: TooManyRecords. */
export const lineageService = defineService('lineage', {
  errors: LineageError,
  methods: {
    /** The lineage of a file, directory, object, prefix, table or partition. Errors: InvalidTarget, NotListed, PermissionDenied if the caller may not read it. */
    describe: idempotentMethod({ request: outputSchema, response: lineageSchema, access: 'identified' }),
    /** The records of a job, ordered by date and then by time of publication. `fromDate` and `toDate` are date prefixes, and both are included. */
    recordsOfJob: idempotentMethod({
      request: z.object({
        job: z.string(),
        quotaGroup: z.string().optional(),
        fromDate: z.string().optional(),
        toDate: z.string().optional(),
      }),
      response: checkedRecordsSchema,
      access: 'identified',
    }),
    /** The jobs of steps that a run of a pipeline has begun, in that order. Releases before 0.5 have recorded none. */
    stepsOfRun: idempotentMethod({
      request: z.object({ runId: z.string(), quotaGroup: z.string(), withPlans: z.boolean().optional() }),
      response: z.object({ jobs: z.array(stepJobSchema) }),
      access: { operation: 'read', on: ({ quotaGroup }, cluster) => quotaResource(quotaGroup, cluster) },
    }),
    /** The job that has last published each SQL table, or one of them. */
    tablePublishers: idempotentMethod({
      request: z.object({ table: z.string().optional() }),
      response: z.object({ publishers: z.array(tablePublisherSchema) }),
      access: 'identified',
    }),
    /** For each of these SQL tables that has records, the latest of its least fresh ones. */
    tableStates: idempotentMethod({
      request: z.object({ tables: z.array(z.string()).max(100) }),
      response: z.object({ records: z.array(checkedRecordSchema) }),
      access: 'identified',
    }),
    /** The failed checks of a task, each with one of its rows. Empty unless the caller may read all that the run reads and writes. */
    checkExamples: idempotentMethod({
      request: z.object({ runId: z.string(), task: z.string() }),
      response: z.object({ examples: z.array(z.string()) }),
      access: 'identified',
    }),
    /** The jobs whose outputs a publication of these would replace, wholly or in part. `withEarlier` adds those that have recently published at the same locations. */
    publishersOf: idempotentMethod({
      request: z.object({ outputs: z.array(outputSchema).max(10_000), withEarlier: z.boolean().optional() }),
      response: z.object({ publishers: z.array(z.object({ location: z.string(), job: z.string(), quotaGroup: z.string() })) }),
      access: 'identified',
    }),
    /** The outputs at, above or below these locations that follow the present state of a database (core/live-outputs.ts). */
    liveOutputs: idempotentMethod({
      request: z.object({ locations: z.array(outputSchema.shape.location).max(10_000) }),
      response: z.object({ outputs: z.array(outputSchema) }),
      access: 'identified',
    }),
    /** For each output, the records whose inputs select it, even if it does not exist yet. They are not checked for freshness. */
    readersOf: idempotentMethod({
      request: z.object({ outputs: z.array(outputSchema).max(10_000) }),
      response: z.object({ readers: z.array(z.array(recordSchema)), withheld: z.int() }),
      access: 'identified',
    }),
  },
});
