import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { DEFAULT_GROUP, groupNameSchema } from '../fuxi/groups-contract.ts';
import { defineService, idempotentMethod, streamMethod } from '../kuafu/contract.ts';
import { rootResourceOf } from '../kuafu/resource-contract.ts';
import { plannedQuerySchema, planRequestSchema, sqlTextSchema } from './query-contract.ts';

/** The error codes of ODPS, the service for SQL over the cluster's files and tables. */
export const SQL_CODES = [
  'InvalidSql', // bad syntax or an unknown name; details.position: 1-based character position; details.hint: a suggested fix
  'UnknownTable',
  'PermissionDenied', // the user may not access a file or table
  'InputCorrupt', // a file can't be read as a table
  'TooLarge', // the query exceeds a resource limit
  'QuotaExceeded', // the query reads more than the user's quota group allows
  'Cancelled',
  'TableExists',
  'UnknownState', // the table version does not exist or has expired
  'Conflict', // a concurrent statement changed the same part of a table; this statement had no effect
  'TransactionConflict', // a concurrent transaction changed data that this one depends on; retry the whole transaction
  'ReadOnly', // a write in a read-only session or transaction
  'SourceUnavailable', // OTS did not send all items; the statement had no effect
] as const;
export type SqlCode = (typeof SQL_CODES)[number];

export class SqlError extends FeitianError<SqlCode> {
  static readonly codes = SQL_CODES;
}

export const ODPS_SERVICE = 'odps';

/** JSON values. Integers above 32 bits, decimals, dates and times are strings, so that they stay exact. */
const valueSchema = z.json();
const columnSchema = z.object({ name: z.string(), type: z.string() });
export type QueryColumn = z.output<typeof columnSchema>;
export type QueryValue = z.output<typeof valueSchema>;

/** Size limit of the local files that one `lend` call uploads for queries to read. */
export const LENT_BYTES_MAX = 1 << 30;

/** The progress of one stage (a task of the job that runs a large query). */
const stageSchema = z.object({ name: z.string(), done: z.int(), instances: z.int() });
export type StageProgress = z.output<typeof stageSchema>;

/**
 * Runs queries for the command line and for services. A caller may read the files that its key allows, and tables according to its rights on
 * `odps://<cluster>/tables/<name>`.
 */
export const odpsService = defineService(ODPS_SERVICE, {
  errors: SqlError,
  methods: {
    /** Streams the columns first, then the rows, with backpressure. Ending the iteration early cancels the query. Errors: all of SqlError. */
    query: streamMethod({
      request: z.object({
        sql: sqlTextSchema,
        quotaGroup: groupNameSchema.default(DEFAULT_GROUP),
        preview: z.enum(['all-files', 'first-files']).optional(),
        /** The attachments are then a Parquet file with the rows, which the reply does not count. */
        asParquet: z.boolean().optional(),
      }),
      down: z.object({
        columns: z.array(columnSchema).optional(),
        rows: z.array(z.array(valueSchema)),
        /** Progress, sent periodically while a large query runs, before the columns. */
        stages: z.array(stageSchema).optional(),
      }),
      response: z.object({
        /** The command tag as in Postgres, such as `SELECT` or `CREATE TABLE`. */
        command: z.string(),
        /** Rows sent, or written to a table. */
        rows: z.int(),
        /** Notices for the user, such as how a file was parsed. */
        notes: z.array(z.string()).default([]),
      }),
      access: 'identified',
    }),
    /**
     * Uploads the caller's local files, such as `sales.csv`, as attachments, one file after another. Until the call ends, queries can read them in
     * the returned directory. Errors: TooLarge.
     */
    lend: streamMethod({
      /** `isTable`: a job loads the files into a table, so they may have any size. */
      request: z.object({ isTable: z.literal(true).optional() }),
      up: z.object({ name: z.string().regex(/^[^/.][^/]{0,199}$/) }),
      down: z.object({ directory: z.string() }),
      response: z.object({}),
      access: 'identified',
    }),
    /** One round of compaction, which also writes the data files `rewrite` again. Answers how many files it has replaced. */
    compact: idempotentMethod({
      request: z.object({ table: z.string(), rewrite: z.array(z.string()).optional() }),
      response: z.object({ files: z.int() }),
      idempotent: true,
      access: { operation: 'admin', on: rootResourceOf('pangu') },
    }),
    /** Deletes what this process has cached on its disk, for a purge. */
    clearCaches: idempotentMethod({ access: { operation: 'admin', on: rootResourceOf('pangu') } }),
    /** Plans a query's stages for the workflow `odpsQuery`. Checks no table or file rights, so callers need admin rights. Errors: all of SqlError. */
    plan: idempotentMethod({
      request: planRequestSchema,
      response: plannedQuerySchema,
      idempotent: true,
      access: { operation: 'admin', on: rootResourceOf('pangu') },
    }),
  },
});
