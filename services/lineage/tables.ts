import { sql } from 'drizzle-orm';
import { bigserial, boolean, index, integer, jsonb, pgSchema, primaryKey, text } from 'drizzle-orm/pg-core';
import { count, time } from '../base/sql-columns.ts';
import type { MergeHistory } from '../fuxi/merges-contract.ts';
import type { Output, Run, WriteMode } from './contract.ts';
import type { JournalEntry, LineageChange, PartNames, PublishedOutput, ReadInput, StepFailure } from './publish-contract.ts';
import type { InputSource } from './storage-contract.ts';

/**
 * The Postgres tables of lineage. Invariants:
 *
 * 1. An output has at most one record. It is written, with its inputs, in the transaction that publishes the output.
 * 2. Nothing here says whether an output is stale. That is computed on request, so writes to files and tables need not know of lineage.
 *
 * Paths have SP-GiST indexes, which find prefixes and, unlike B-trees, take values of any length.
 */
export const lineage = pgSchema('lineage');

export const records = lineage.table(
  'records',
  {
    /** A hash of the output. */
    id: text('id').primaryKey(),
    location: text('location').notNull(),
    partition: jsonb('partition').$type<Record<string, string>>(),
    version: text('version').notNull(),
    names: jsonb('names').$type<PartNames>(),
    content: text('content'),
    publishedAt: time('published_at').notNull().defaultNow(),
    job: text('job').notNull(),
    quotaGroup: text('quota_group').notNull(),
    workflowId: text('workflow_id').notNull(),
    runId: text('run_id').notNull(),
    parentRunId: text('parent_run_id'),
    date: text('date').notNull(),
    period: text('period').notNull(),
    isDated: boolean('is_dated').notNull(),
    parameters: jsonb('parameters').$type<Record<string, string>>().notNull(),
    task: text('task').notNull(),
    mode: text('mode').$type<WriteMode>(),
    key: jsonb('key').$type<string[]>(),
    merges: jsonb('merges').$type<MergeHistory>(),
    /** For a copy: the first run of its mirror that has published without it, or the apply that has removed the mirror. */
    abandonedBy: text('abandoned_by'),
    programs: jsonb('programs').$type<PublishedOutput['programs']>().notNull(),
    untracked: jsonb('untracked').$type<string[]>().notNull(),
    description: text('description'),
    /** The versions of the publication's other outputs that it is directly made from, by the ids of their records. */
    madeFrom: jsonb('made_from').$type<Record<string, string>>(),
    /** The outputs of the publication, and of its pipeline's later steps, that overlap its inputs. Releases before 0.4 list the others too. */
    publishedWith: jsonb('published_with').$type<Output[]>().notNull(),
  },
  (row) => [
    index('records_location').using('spgist', row.location),
    index('records_job').on(row.job),
    index('records_run').on(row.runId),
    index('records_content').on(row.content),
    index('records_abandoned').on(row.abandonedBy).where(sql`${row.abandonedBy} is not null`),
  ],
);

/** The names and versions of an input's files. Records that have read the same files share one list. */
export const fileLists = lineage.table('file_lists', { version: text('version').primaryKey(), packed: text('packed').notNull() });

export const inputs = lineage.table(
  'inputs',
  {
    record: text('record')
      .notNull()
      .references(() => records.id, { onDelete: 'cascade' }),
    position: integer('position').notNull(),
    source: jsonb('source').$type<InputSource>().notNull(),
    /** The table, or the part of the pattern before its first wildcard. */
    root: text('root').notNull(),
    files: integer('files').notNull(),
    version: text('version').notNull(),
    fileList: text('file_list').references(() => fileLists.version),
    unversioned: text('unversioned'),
    firstDays: jsonb('first_days').$type<Record<string, string>>(),
  },
  (row) => [
    primaryKey({ name: 'inputs_pkey', columns: [row.record, row.position] }),
    index('inputs_root').using('spgist', row.root),
    index('inputs_file_list').on(row.fileList),
  ],
);

/** What recent publications have read and replaced. Unlike a record, a row stays when its outputs are replaced again. */
export const commits = lineage.table(
  'commits',
  {
    /** For a step, the run of its pipeline. */
    runId: text('run_id').notNull(),
    committedAt: time('committed_at').notNull().default(sql`clock_timestamp()`),
    sources: jsonb('sources').$type<InputSource[]>().notNull(),
    outputs: jsonb('outputs').$type<Output[]>().notNull(),
  },
  (row) => [index('commits_committed_at').on(row.committedAt)],
);

/** What each job of a pipeline's run has read, also a job that has failed or published nothing. */
export const stepReads = lineage.table(
  'step_reads',
  {
    runId: text('run_id').primaryKey(),
    parentRunId: text('parent_run_id').notNull(),
    startedAt: time('started_at').notNull(),
    reads: jsonb('reads').$type<ReadInput[]>().notNull(),
    fileLists: jsonb('file_lists').$type<LineageChange['fileLists']>().notNull(),
    failure: jsonb('failure').$type<StepFailure>(),
  },
  (row) => [index('step_reads_parent_run').on(row.parentRunId)],
);

/** The jobs of steps that each run of a pipeline has begun. A pipeline has no document that would tell a repair what it reads and writes. */
export const steps = lineage.table(
  'steps',
  {
    runId: text('run_id').primaryKey(),
    pipelineRunId: text('pipeline_run_id').notNull(),
    parentRunId: text('parent_run_id').notNull(),
    /** The name of the pipeline. */
    job: text('job').notNull(),
    quotaGroup: text('quota_group').notNull(),
    startedAt: time('started_at').notNull().defaultNow(),
    names: jsonb('names').$type<string[]>().notNull(),
    /** The encoded job, as compressed JSON. Only a pipeline's latest runs keep it, and a purge removes it. */
    packedPlan: text('packed_plan'),
  },
  (row) => [index('steps_pipeline_run').on(row.pipelineRunId)],
);

/** What each recent publication has replaced (undo/journal.ts). */
export const journal = lineage.table(
  'journal',
  {
    runId: text('run_id').primaryKey(),
    parentRunId: text('parent_run_id'),
    run: jsonb('run').$type<Run>().notNull(),
    /** The order of the publications. */
    position: bigserial('position', { mode: 'number' }).notNull(),
    publishedAt: time('published_at').notNull().default(sql`clock_timestamp()`),
    keepUntil: time('keep_until').notNull(),
    outputs: jsonb('outputs').$type<JournalEntry['outputs']>().notNull(),
    cursors: integer('cursors').notNull(),
    state: text('state').$type<JournalEntry['state']>().notNull(),
    /** Compressed JSON with all that an undo needs. Empty unless the state is `kept`, and so is `fileLists`. */
    packed: text('packed').notNull(),
    /** The file lists of the replaced records. */
    fileLists: jsonb('file_lists').$type<string[]>().notNull(),
    bytes: count('bytes').notNull(),
    files: count('files').notNull(),
    /** The part of `bytes` that is in past versions of tables. */
    tableBytes: count('table_bytes').notNull().default(0),
  },
  (row) => [index('journal_parent_run').on(row.parentRunId), index('journal_kept').on(row.position).where(sql`${row.state} = 'kept'`)],
);

/** What each recent run of a job was planned to read and write, whatever its outcome (runs.ts). */
export const runs = lineage.table(
  'runs',
  {
    runId: text('run_id').primaryKey(),
    workflowId: text('workflow_id').notNull(),
    /** For a step, its pipeline. */
    job: text('job').notNull(),
    quotaGroup: text('quota_group').notNull(),
    keptDirectory: text('kept_directory').notNull(),
    /** Locations. `*` stands for the unknown tables of a query that ODPS has planned. */
    reads: jsonb('reads').$type<string[]>().notNull(),
    writes: jsonb('writes').$type<string[]>().notNull(),
    /** The kept outputs that it may read. Empty once it has ended. */
    reused: jsonb('reused').$type<string[]>().notNull(),
    startedAt: time('started_at').notNull().defaultNow(),
    isOpen: boolean('is_open').notNull().default(true),
    /** By task: its failed checks, each with one of its rows. */
    examples: jsonb('examples').$type<Record<string, string[]>>().notNull().default({}),
  },
  (row) => [index('runs_open').on(row.startedAt).where(sql`${row.isOpen}`)],
);
