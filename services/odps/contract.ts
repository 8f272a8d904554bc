import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { DEFAULT_GROUP, groupNameSchema } from '../fuxi/groups-contract.ts';
import { defineService, idempotentMethod, streamMethod } from '../kuafu/contract.ts';
import { wholeOf } from '../kuafu/resource-contract.ts';
import { plannedQuerySchema, planRequestSchema } from './query-contract.ts';

/** Open data processing service (ODPS): SQL over everything in the cluster. */
export const SQL_CODES = [
  'InvalidSql', // the text is no SQL, or names what is not there; details.position: where, counted from 1; details.hint: what could help
  'UnknownTable',
  'PermissionDenied', // the user has no right to a file or table
  'InputCorrupt', // a file can't be read as a table
  'TooLarge', // the query needs more than it may have
  'QuotaExceeded', // it reads more than the quota group of the user allows
  'Cancelled',
  'TableExists',
  'UnknownState', // a table does not have this version, or no longer
  'Conflict', // another statement has changed the same part of a table at the same time; this one has changed nothing
  'TransactionConflict', // another transaction has changed what this one depends on; only the whole transaction can be tried again
  'ReadOnly', // the statement would change something, and the session or transaction is read-only
  'SourceUnavailable', // OTS did not send all items; the statement has changed nothing
] as const;
export type SqlCode = (typeof SQL_CODES)[number];

export class SqlError extends FeitianError<SqlCode> {
  static readonly codes = SQL_CODES;
}

export const ODPS_SERVICE = 'odps';

/** Values are as in JSON. Whole numbers above 32 bits, decimals, dates and times are texts, so that they stay exact. */
const valueSchema = z.json();
const columnSchema = z.object({
  name: z.string(),
  /** Of DuckDB, such as `BIGINT`. */
  type: z.string(),
});
export type QueryColumn = z.output<typeof columnSchema>;
export type QueryValue = z.output<typeof valueSchema>;

/** How much a client may lend in one call. */
export const LENT_BYTES_MAX = 1 << 30;

/** A stage of a large query. */
const stageSchema = z.object({ name: z.string(), done: z.int(), instances: z.int() });
export type StageProgress = z.output<typeof stageSchema>;

/**
 * Queries of commands and services. Who asks may read the files that its key may read, and tables by rights on `odps://<cluster>/tables/<name>`.
 */
export const odpsService = defineService(ODPS_SERVICE, {
  errors: SqlError,
  methods: {
    /**
     * The first message with columns comes before those with rows. They are sent only as fast as they are taken. Ending the iteration early ends the query.
     * Errors: all of SqlError.
     */
    query: streamMethod({
      request: z.object({ sql: z.string().max(1 << 20), quotaGroup: groupNameSchema.default(DEFAULT_GROUP) }),
      down: z.object({
        columns: z.array(columnSchema).optional(),
        rows: z.array(z.array(valueSchema)),
        /** Sent now and then while a large query runs, before the columns. */
        stages: z.array(stageSchema).optional(),
      }),
      response: z.object({
        /** As in Postgres, such as `SELECT` or `CREATE TABLE`. */
        command: z.string(),
        /** That were sent, or written to a table. */
        rows: z.int(),
        /** What people should know, such as how a file was read. */
        notes: z.array(z.string()).default([]),
      }),
      access: 'identified',
    }),
    /**
     * Lends files of the caller's disk, such as `sales.csv`, to queries. Their bytes come as attachments, one file after the other. Queries can read them in the
     * directory that is sent back, until the call ends. Errors: TooLarge.
     */
    lend: streamMethod({
      request: z.object({}),
      up: z.object({ name: z.string().regex(/^[^/.][^/]{0,199}$/) }),
      down: z.object({ directory: z.string() }),
      response: z.object({}),
      access: 'identified',
    }),
    /**
     * Cuts a query into stages, for the workflow `odpsQuery`. It may read everything, so only services that may do so too can call this.
     * Errors: all of SqlError.
     */
    plan: idempotentMethod({
      request: planRequestSchema,
      response: plannedQuerySchema,
      idempotent: true,
      access: { operation: 'admin', on: wholeOf('pangu') },
    }),
  },
});
