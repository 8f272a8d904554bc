/** Runs a dbt project through the driver in python/, which reports in lines of JSON. The project's code could write these too, so they are validated. */

import { join } from 'node:path';
import { StringDecoder } from 'node:string_decoder';
import { z } from 'zod';
import { newId } from '../../base/ids.ts';
import { FuxiError, type Resources } from '../contract.ts';
import { filesOf, layoutOf } from '../core/duckdb/layout.ts';
import { VIEW_ROWS_SCHEMA } from '../core/duckdb/names.ts';
import {
  DATABASE_NAME,
  type DuckDbProgram,
  type GivenDatabase,
  type Needs,
  type PrivateDatabase,
  RELATIONS_MAX,
  UNFETCHED,
} from '../duckdb-contract.ts';
import { threadsFor } from '../functions/attempt-database.ts';
import { copyPackage, pythonMain } from '../functions/own-package.ts';
import { seenByProgram } from '../functions/start-function.ts';
import type { BuiltTable } from '../progress-contract.ts';
import type { AttemptLog } from '../runner/attempt-log.ts';
import { commandStarter } from '../runner/command/prepare-command.ts';
import { downloadVariables } from '../runner/isolation/download-variables.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import { createTableReports } from '../runner/report-tables.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { type CreatedDatabase, GIVEN_VIEW_MARKERS } from './create-database.ts';
import { giveDirectory } from './give-directory.ts';

/** dbt and the runner need about this much beside DuckDB. */
const OTHER_MEMORY_MIB = 600;
const DUCKDB_MEMORY_MIB_MIN = 128;

const nameSchema = z.string().max(1_000);
const namesSchema = z.array(nameSchema).max(100_000);
const namespacesSchema = z.record(nameSchema, z.object({ database: nameSchema, schema: nameSchema }));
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
  /** Its compiled query, if it is a view or may have `order by`. */
  sql: z.string().optional(),
  lastBatchMs: z.int().optional(),
});
export type Model = z.output<typeof modelSchema>;

const endSchema = z.object({
  needs: z.object({
    schemas: namesSchema,
    sources: namesSchema,
    own: namesSchema,
    unnamed: z.record(z.string(), namesSchema),
    layout: z.object({
      database: nameSchema,
      schemas: namespacesSchema,
      tables: namespacesSchema,
      spellings: z.record(nameSchema, nameSchema),
    }),
  }) satisfies z.ZodType<Needs>,
  lacksInputs: z.boolean(),
  models: z.record(nameSchema, modelSchema),
  /** The stubs that the build has dropped, or replaced with tables of its own. */
  replacedStubs: namesSchema,
  /** By view: what its rows depend on in dbt's connection, such as `the setting TimeZone`. */
  viewSettings: z.record(nameSchema, nameSchema),
  /** All tables and views that the project could build. */
  declared: namesSchema,
  notes: z.array(z.string()),
  warnings: z.array(z.string()),
});

const eventSchema = z.object({
  tables: z.array(builtSchema).optional(),
  failure: z.object({ kind: z.enum(['project', 'test', 'model', 'memory']), message: z.string(), storedFailures: namesSchema }).optional(),
  end: endSchema.optional(),
});
type Failure = NonNullable<z.output<typeof eventSchema>['failure']>;

export type DbtBuild = z.output<typeof endSchema> & { kind: 'build'; built: BuiltTable[] };

/** Tests have failed, and their rows are in the tables `storedFailures`. */
export type DbtOutcome = DbtBuild | { kind: 'failedTests'; message: string; storedFailures: string[] };

/** The first line of the driver's input. */
export function requestOf(
  { dbt, schema, dateMs }: PrivateDatabase,
  given: Pick<GivenDatabase, 'needs' | 'state' | 'stored'>,
  resources: Resources,
): object {
  const layout = layoutOf(given);
  // A model without a recorded batch was built up to the time of its last change.
  const lastBatches = Object.entries(given.state.definitions)
    .filter(([, { isModel }]) => isModel)
    .map(([name, { lastBatchMs }]) => [name, lastBatchMs ?? given.stored[name]?.changedAtMs ?? undefined]);
  return {
    ...dbt,
    schema,
    dateMs,
    needs: { ...given.needs, layout },
    otherFiles: Object.fromEntries([...filesOf(layout)].slice(1)),
    lastBatchesMs: Object.fromEntries(lastBatches),
    threads: threadsFor(resources),
    memoryMiB: duckDbMemoryOf(resources),
    ...CONSTANTS,
  };
}

/** The second line. `models` are the `relations` that dbt has built in earlier runs. The `rowid` of the `unordered` ones does not follow their inserts. */
type CreatedFiles = Record<'relations' | 'models' | 'unordered', string[]> & { stubs: { name: string; hasColumns: boolean }[] };

const describeFiles = ({ relations, state, stored }: GivenDatabase, { stubs, checksums }: CreatedDatabase): CreatedFiles => ({
  relations: relations.map(({ name }) => name),
  models: Object.entries(state.definitions).flatMap(([name, { isModel }]) => (isModel ? name : [])),
  unordered: relations.flatMap(({ name, isPending }) => (checksums.has(name) && (isPending || !stored[name]?.isInOrder) ? name : [])),
  stubs: stubs.map(({ name, mayHaveOtherColumns }) => ({ name, hasColumns: !mayHaveOtherColumns })),
});

const CONSTANTS = {
  defaultDatabase: DATABASE_NAME,
  unfetched: UNFETCHED,
  givenViewMarkers: GIVEN_VIEW_MARKERS,
  viewRowsSchema: VIEW_ROWS_SCHEMA,
  relationsMax: RELATIONS_MAX,
};
const DRIVER_PACKAGE = '_feitian_dbt';
const DRIVER_SOURCE = new URL('./python', import.meta.url);

export const duckDbMemoryOf = ({ memoryMiB }: Resources): number =>
  Math.max(DUCKDB_MEMORY_MIB_MIN, Math.floor(memoryMiB - OTHER_MEMORY_MIB));

/** dbt starts and parses the project while the file is being `created`. Errors: CheckFailed, InvalidJob, ProgramFailed, and those of `created`. */
export async function runDbt(
  { duckdb }: DuckDbProgram,
  given: GivenDatabase,
  { assignment, services, log }: { assignment: AttemptAssignment; services: RunnerServices; log: AttemptLog },
  created: Promise<CreatedDatabase>,
): Promise<DbtOutcome> {
  async function* input(): AsyncGenerator<Buffer> {
    const downloads = downloadVariables(assignment, services);
    yield Buffer.from(`${JSON.stringify({ ...requestOf(duckdb, given, assignment.resources), downloads })}\n`);
    yield Buffer.from(`${JSON.stringify(describeFiles(given, await created))}\n`);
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
  if (last.failure?.storedFailures.length) return { ...last.failure, kind: 'failedTests' };
  if (last.failure) throw errorOf(last.failure);
  if (!last.end) throw new FuxiError('ProgramFailed', 'dbt has ended without a result');
  return { kind: 'build', ...last.end, built: [...built.values()] };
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
