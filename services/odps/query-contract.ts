/** Large queries run as the workflow `odpsQuery`. Any Temporal client can start it, with one JSON document. */
import { z } from 'zod';
import { TABLE_FORMATS } from '../datasets/contract.ts';
import type { JobProgress, JobResult } from '../fuxi/progress-contract.ts';
import { OPERATIONS } from '../zhongkui/contract.ts';

export const ODPS_QUERY = 'odpsQuery';

/** The job that runs a query's stages, with notices for the user. */
export const plannedQuerySchema = z.strictObject({ job: z.record(z.string(), z.json()), notes: z.array(z.string()) });
export type PlannedQuery = z.output<typeof plannedQuerySchema>;

export const sqlTextSchema = z.string().max(2 ** 20, 'a statement has at most 1048576 characters; put long lists of values into a file');

export const INSTANCE_MIB = 512;

export const queryDocumentSchema = z.strictObject({
  sql: sqlTextSchema.regex(/\S/, 'must be a query'),
  /** For filtering in the Web UI. */
  user: z.string().min(1).max(100).default('default'),
  /** As in a job document. */
  quotaGroup: z.string().min(1).max(100).default('default'),
  priority: z.int().min(0).max(9).default(5),
  /** Memory per instance. DuckDB gets half of it, and spills the rest to disk. */
  memoryMiB: z
    .int()
    .min(256)
    .max(1 << 20)
    .default(INSTANCE_MIB),
  /** A Pangu directory or an OSS prefix that receives the result files. */
  destination: z.string().regex(/^(pangu|oss):\/\/[^/]+\/./, 'must be a directory such as pangu://local/out/sales or oss://bucket/sales'),
  format: z.enum(TABLE_FORMATS).default('parquet'),
  overwrite: z.boolean().default(false),
  /** Set if the ODPS service starts the workflow, since it has already planned the query. */
  planned: plannedQuerySchema.optional(),
});
export type QueryDocument = z.output<typeof queryDocumentSchema>;

export const planRequestSchema = z.object({
  id: z.string(),
  query: queryDocumentSchema,
  /** The rights of whoever asks. @default all */
  capabilities: z
    .array(z.object({ resource: z.string(), operations: z.array(z.enum(OPERATIONS)).readonly() }))
    .readonly()
    .optional(),
  /** Column types that failed stages requested because a value didn't match the samples, by table and column. */
  types: z.record(z.string(), z.record(z.string(), z.string())).optional(),
});
export type PlanRequest = z.output<typeof planRequestSchema>;

/** The workflow id of the job that runs the stages. */
export const stagesId = (queryId: string): string => `${queryId}-stages`;

export const QUERY_PHASES = ['planning', 'running', 'done', 'failed', 'cancelled'] as const;

/** Result of the workflow query `progress`. */
export interface QueryProgress {
  phase: (typeof QUERY_PHASES)[number];
  sql: string;
  /** Notices: which parts run in a single instance and why, and how files are read. */
  notes: readonly string[];
  /** The workflow `fuxiJob` that runs the stages. */
  job?: { workflowId: string; runId: string };
}

/** Runs queries as workflows. `infra` implements it with a Temporal client. */
export interface QueryPort {
  startQuery(workflowId: string, document: QueryDocument): Promise<RunningQuery>;
}

export interface RunningQuery {
  /** Waits for the result. Cancels the query if the signal aborts. `onProgress` is called periodically. Errors: FuxiError. */
  result(signal: AbortSignal, onProgress?: (progress: JobProgress) => void): Promise<JobResult>;
}
