/** The activity before the attempts of a task with a private database. */

import { taskDirectory } from '../../../services/fuxi/contract.ts';
import { decodeTask, encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { layoutOf, withDatabaseName } from '../../../services/fuxi/core/duckdb/layout.ts';
import { ownSchemaOf } from '../../../services/fuxi/core/duckdb/names.ts';
import { chooseRoles, hasRows } from '../../../services/fuxi/core/duckdb/roles.ts';
import { databaseCursorOf } from '../../../services/fuxi/core/kinds/duckdb.ts';
import { tableDirectoriesOf } from '../../../services/fuxi/core/node/attempt-inputs.ts';
import { lastRunKeyOf } from '../../../services/fuxi/cursors-contract.ts';
import {
  type DatabaseResult,
  type DatabaseState,
  type DuckDbProgram,
  type GivenDatabase,
  type GivenRelation,
  type Needs,
  NO_NEEDS,
  resultPath,
} from '../../../services/fuxi/duckdb-contract.ts';
import { stagingDirectory } from '../../../services/fuxi/tables-contract.ts';
import { schemaOfTable } from '../../../services/odps/copies-contract.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { asJobFailure } from '../failures.ts';
import { withStagedTables } from '../inputs/resolve-task.ts';
import type { TaskToPlan } from '../plan/plan-task.ts';
import { readStored, writeUniqueFile } from '../plan/store-plan.ts';
import type { ObservedInputs } from '../record/observe-inputs.ts';
import type { FuxiServices } from '../services.ts';
import { withTrials } from '../trials/read-trials.ts';
import { existingAmong, fetchTables, readerOf } from './fetch-tables.ts';
import { type DatabaseRequest, rightsOf, type TaskRights } from './task-rights.ts';

interface DatabaseToBegin extends DatabaseRequest, Required<Pick<TaskToPlan, 'earlier'>> {
  /** What the tasks before it have written: their loads, and the names of those that publish a schema. */
  loads: NonNullable<Task['pendingLoads']>;
  staged: string[];
  /** The attempt that has stopped for lack of tables. Its result has the needs. */
  lackingAttempt?: number | undefined;
}

/** Pangu paths. */
export interface BegunDatabase {
  given: string;
  /** An encoded query that reads what was fetched. */
  foundInputs: string;
}

/** The fields of the file `given` that only stage-database.ts reads. */
export interface Provenance {
  /** That of the cursor. */
  version: string | undefined;
  observed: ObservedInputs;
  /** The tables that earlier tasks of the job write. */
  pending: string[];
}

/** Lists what the attempts begin with. Idempotent. Failures: InvalidJob, PermissionDenied, StorageFailed. */
export const createBeginDatabase =
  (services: FuxiServices) =>
  (request: DatabaseToBegin): Promise<BegunDatabase> =>
    withHeartbeats(() => begin(services, request)).catch((error) => Promise.reject(asJobFailure(error, 'listing the tables')));

async function begin(published: FuxiServices, request: DatabaseToBegin): Promise<BegunDatabase> {
  const { runId, job, loads, staged, earlier } = request;
  const task = { ...decodeTask(request.task), pendingLoads: loads, mirrors: staged } as Task & { program: DuckDbProgram };
  const services = withStagedTables(withTrials(published, job.readsTrials), runId, task);
  const { pangu, sqlTables } = services;
  const rights = await rightsOf(services, request);
  const { version, value } = await sqlTables.readCursor(databaseCursorOf(task.program));
  const lastState: DatabaseState = value ? JSON.parse(value) : { definitions: {}, lastRuns: {} };
  const needs = await needsOf(services, request, lastState, rights);
  const state = withDatabaseName(lastState, layoutOf({ needs }).database);
  const defined = Object.keys(state.definitions);
  needs.schemas = [...new Set([ownSchemaOf(task.program.duckdb), ...needs.schemas, ...defined.map(schemaOfTable)])];

  // A macro may list the tables of any schema.
  const isDbt = task.program.duckdb.dbt !== undefined;
  const schemas = (await sqlTables.relations.listSchemas()).filter((schema) => isDbt || needs.schemas.includes(schema.toLowerCase()));
  const mayBeChanged = [...defined, ...needs.own, ...needs.sources, ...Object.values(needs.unnamed).flat()];
  const stored = await sqlTables.relations.list(
    schemas.map((schema) => schema.toLowerCase()),
    [...new Set(mayBeChanged)],
  );
  const existing = new Set(stored.map(({ name }) => name));
  for (const name of defined) if (!existing.has(name)) delete state.definitions[name];
  const written = await writtenEarlier(services, request);
  const pending = written.filter(({ name }) => isDbt || needs.schemas.includes(schemaOfTable(name)));
  // An earlier trial may have created or changed any source, so none counts as published.
  const triedSources = job.readsTrials ? await existingAmong(services, needs.sources) : [];
  for (const name of triedSources) pending.push({ name });

  const chosen = chooseRoles({ isDbt, needs, definitions: state.definitions, stored, pending });
  const relations = chosen.filter(({ name, role }) => hasRows(role) || rights.mayRead(name));
  const fetched = relations.filter(({ role }) => hasRows(role)).map(({ name }) => name);
  const reader = readerOf(task, fetched);
  const { observed, reads, ...rows } = await fetchTables(services, { runId, task: reader, earlier }, rights);

  const readable = stored.filter(({ name }) => rights.mayRead(name));
  const given: GivenDatabase & Provenance = {
    ...{ needs, schemas, relations, state, ...rows, version, observed },
    stored: Object.fromEntries(readable.map((relation) => [relation.name, relation])),
    // An attempt compares its tables with the published files.
    reads: [...reads, ...tableDirectoriesOf(readable)],
    pending: written.map(({ name }) => name),
  };
  const directory = taskDirectory(runId, task.name);
  return {
    given: await writeUniqueFile(pangu, `${directory}/given`, JSON.stringify(given)),
    foundInputs: await writeUniqueFile(pangu, `${directory}/reader`, JSON.stringify(encodeTask(reader))),
  };
}

/** The tables and views that the earlier tasks of the job will publish. Only a query can tell the columns after a load. */
async function writtenEarlier(
  { sqlTables }: FuxiServices,
  { runId, staged, loads }: DatabaseToBegin,
): Promise<Omit<GivenRelation, 'role'>[]> {
  const ofSchemas = await sqlTables.relations.listStaged(staged.map((task) => stagingDirectory(runId, task)));
  return [
    ...ofSchemas.map(({ query, ...relation }) => ({ ...relation, isView: query !== null })),
    ...loads.map(({ table }) => ({ name: jobTableName(table) })),
  ];
}

/** The needs of the last run are only a guess, so a table in them that the submitter may not read is no error yet. */
async function needsOf({ pangu }: FuxiServices, request: DatabaseToBegin, state: DatabaseState, { mayRead }: TaskRights): Promise<Needs> {
  const { runId, task, lackingAttempt } = request;
  if (lackingAttempt !== undefined) return (await readStored<DatabaseResult>(pangu, resultPath(runId, task.name, lackingAttempt))).needs;
  const { sources, own, unnamed, ...others } = state.lastRuns[lastRunKeyOf(request.job, task.name)]?.needs ?? NO_NEEDS;
  const readableUnnamed = Object.entries(unnamed).filter(([, names]) => names.every(mayRead));
  return { ...others, sources: sources.filter(mayRead), own: own.filter(mayRead), unnamed: Object.fromEntries(readableUnnamed) };
}
