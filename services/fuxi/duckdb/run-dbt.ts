/** Runs a dbt project through the driver in python/, which reports in lines of JSON. The project's code could write these too, so they are validated. */

import { join } from 'node:path';
import { StringDecoder } from 'node:string_decoder';
import { z } from 'zod';
import { newId } from '../../base/ids.ts';
import { FuxiError, type Resources } from '../contract.ts';
import { VIEW_ROWS_SCHEMA } from '../core/duckdb/names.ts';
import { type DuckDbProgram, type GivenDatabase, type Needs, RELATIONS_MAX, UNFETCHED } from '../duckdb-contract.ts';
import { threadsFor } from '../functions/attempt-database.ts';
import { copyPackage, pythonMain } from '../functions/own-package.ts';
import { seenByProgram } from '../functions/start-function.ts';
import type { BuiltTable } from '../progress-contract.ts';
import type { AttemptLog } from '../runner/attempt-log.ts';
import { commandStarter } from '../runner/command/prepare-command.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import { createTableReports } from '../runner/report-tables.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { giveDirectory } from './give-directory.ts';

/** dbt and the runner need about this much beside DuckDB. */
const OTHER_MEMORY_MIB = 600;
const DUCKDB_MEMORY_MIB_MIN = 128;

const nameSchema = z.string().max(1_000);
const namesSchema = z.array(nameSchema).max(100_000);
const count = z.int().min(0);

const builtSchema = z.object({
  table: nameSchema,
  kind: z.string().max(100),
  state: z.enum(['waiting', 'running', 'built', 'failed', 'skipped', 'tested']),
  ms: count.optional(),
  tests: z.object({ passed: count, warned: count, failed: count }).optional(),
  key: namesSchema.optional(),
}) satisfies z.ZodType<BuiltTable>;

const modelSchema = z.object({
  description: z.string().optional(),
  /** Descriptions by column. */
  columns: z.record(z.string(), z.string()),
  parents: namesSchema,
  /** Its compiled query, if that may have `order by`. */
  sql: z.string().optional(),
});
export type Model = z.output<typeof modelSchema>;

const endSchema = z.object({
  needs: z.object({
    schemas: namesSchema,
    sources: namesSchema,
    own: namesSchema,
    unnamed: z.record(z.string(), namesSchema),
  }) satisfies z.ZodType<Needs>,
  lacksInputs: z.boolean(),
  models: z.record(nameSchema, modelSchema),
  /** All tables and views that the project could build. */
  declared: namesSchema,
  notes: z.array(z.string()),
  warnings: z.array(z.string()),
});

const eventSchema = z.object({
  tables: z.array(builtSchema).optional(),
  failure: z.object({ kind: z.enum(['project', 'test', 'model', 'memory']), message: z.string() }).optional(),
  end: endSchema.optional(),
});
type Failure = NonNullable<z.output<typeof eventSchema>['failure']>;

export type DbtOutcome = z.output<typeof endSchema> & { built: BuiltTable[] };

const DRIVER_PACKAGE = '_feitian_dbt';
const DRIVER_SOURCE = new URL('./python', import.meta.url);

export const duckDbMemoryOf = ({ memoryMiB }: Resources): number =>
  Math.max(DUCKDB_MEMORY_MIB_MIN, Math.floor(memoryMiB - OTHER_MEMORY_MIB));

/** dbt starts and parses the project while the file is being `created`. Errors: CheckFailed, InvalidJob, ProgramFailed, and those of `created`. */
export async function runDbt(
  { duckdb }: DuckDbProgram,
  { needs }: GivenDatabase,
  { assignment, services, log }: { assignment: AttemptAssignment; services: RunnerServices; log: AttemptLog },
  created: Promise<unknown>,
): Promise<DbtOutcome> {
  const { resources } = assignment;
  const constants = { unfetched: UNFETCHED, viewRowsSchema: VIEW_ROWS_SCHEMA, relationsMax: RELATIONS_MAX };
  const limits = { threads: threadsFor(resources), memoryMiB: duckDbMemoryOf(resources) };
  async function* input(): AsyncGenerator<Buffer> {
    yield Buffer.from(`${JSON.stringify({ ...duckdb.dbt, schema: duckdb.schema, needs, ...constants, ...limits })}\n`);
    await created;
    yield Buffer.from('created\n');
  }
  const driver = newId('dbt');
  await giveDirectory(services, driver, async (directory) => copyPackage(DRIVER_SOURCE, join(directory, DRIVER_PACKAGE)));
  const command = pythonMain(`${DRIVER_PACKAGE}.main`, seenByProgram(join(services.tmpDirectory, driver), services));
  const reports = createTableReports(services);
  const built = new Map<string, BuiltTable>();
  const last: Pick<z.output<typeof eventSchema>, 'failure' | 'end'> = {};
  const onOutput = eachLine((line) => {
    const { tables = [], ...ending } = eventSchema.parse(JSON.parse(line));
    for (const table of tables) built.set(table.table, table);
    if (built.size > 2 * RELATIONS_MAX) throw new FuxiError('InvalidJob', 'the project has reported too many tables');
    reports.add(...tables);
    Object.assign(last, ending);
  });
  try {
    await commandStarter(command, assignment, services, log)(input(), {}, onOutput);
  } finally {
    reports.flush();
  }
  if (last.failure) throw errorOf(last.failure);
  if (!last.end) throw new FuxiError('ProgramFailed', 'dbt has ended without a result');
  return { ...last.end, built: [...built.values()] };
}

function errorOf({ kind, message }: Failure): FuxiError {
  if (kind === 'project') return new FuxiError('InvalidJob', message);
  if (kind === 'test') return new FuxiError('CheckFailed', message);
  return new FuxiError('ProgramFailed', message, { details: { isOutOfMemory: kind === 'memory' } });
}

function eachLine(onLine: (line: string) => void): (bytes: Buffer) => void {
  const decoder = new StringDecoder();
  let rest = '';
  return (bytes) => {
    const lines = (rest + decoder.write(bytes)).split('\n');
    rest = lines.pop()!;
    for (const line of lines) onLine(line);
  };
}
