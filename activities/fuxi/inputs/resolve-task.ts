/** Looks up a task's SQL tables, views and functions in the catalogue. That happens when the task is planned, since an earlier task may create them. */

import { ApplicationFailure } from '@temporalio/activity';
import { hasCode } from '../../../services/base/errors.ts';
import { GenerationCache } from '../../../services/base/generation-cache.ts';
import { mapInParallel } from '../../../services/base/in-parallel.ts';
import { textsOf } from '../../../services/datasets/core/query-texts.ts';
import { filesSourceOf } from '../../../services/fuxi/core/document/files-source.ts';
import { asInputs, sqlSource, sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Job, TableSource, Task } from '../../../services/fuxi/core/document/job.ts';
import {
  type QueryNames,
  type ResolvedQuery,
  type SqlTables,
  type StoredRows,
  stagingDirectory,
} from '../../../services/fuxi/tables-contract.ts';
import { isCatalogueIdentifier } from '../../../services/odps/core/catalogue-names.ts';
import { functionAt } from '../../../services/odps/core/table-name.ts';
import { activityCaller } from '../../caller.ts';
import { mayUseTable } from '../admit/table-permission.ts';
import { asReadFailure, refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';
import { TASKS_AT_ONCE } from '../services.ts';

export interface ResolvedTask extends Pick<ResolvedQuery, 'definitions'> {
  /** The task with the tables and files of its views in place of these. */
  task: Task;
  /** The SQL tables that exist, by their identifiers. */
  stored: Record<string, StoredRows | undefined>;
}

type Services = Pick<FuxiServices, 'sqlTables'>;

/** Failures: InvalidJob. */
export async function resolveTask({ sqlTables }: Services, task: Task, { withoutFiles = false } = {}): Promise<ResolvedTask> {
  const { program } = task;
  const named = Object.fromEntries(sqlTablesOf(task));
  if (program.kind !== 'sql' && Object.keys(named).length === 0) return unresolved(task);
  try {
    // A look ahead needs no rows of the catalogue, and its activity may not know the caller.
    const reader = withoutFiles ? undefined : catalogueReader();
    const resolved = await sqlTables.resolve({ sql: program.kind === 'sql' ? program.sql : '', tables: named, withoutFiles, reader });
    const tables: Record<string, TableSource> = {};
    const others = Object.fromEntries(Object.entries(task.inputs).filter(([name]) => !Object.hasOwn(named, name)));
    const stored: ResolvedTask['stored'] = {};
    for (const [name, { source, rows }] of Object.entries(resolved.tables)) {
      tables[name] = sqlSource(source);
      stored[name] = rows;
    }
    for (const [name, files] of Object.entries(resolved.files)) tables[name] = filesSourceOf(files);
    return {
      task: {
        ...task,
        inputs: { ...others, ...asInputs(tables) },
        ...(program.kind === 'sql' && { program: { kind: 'sql', ...resolved.program } }),
      },
      stored,
      definitions: resolved.definitions,
    };
  } catch (error) {
    // This host has no DuckDB, but the hosts that run the containers may.
    if (hasCode(error, 'ProgramNotFound') && Object.keys(named).length === 0) return unresolved(task);
    throw asReadFailure(error, `task ${task.name}: `);
  }
}

function catalogueReader(): QueryNames['reader'] {
  const caller = activityCaller();
  if (!caller) return { name: 'feitian', may: () => true };
  return { name: caller.name, may: (operation, table) => mayUseTable(caller, operation, table) };
}

/** Whether a resolved task reads `information_schema` or `pg_catalog`, also through a view. */
export const readsCatalogue = ({ program }: Task): boolean =>
  program.kind === 'sql' && (program.views ?? []).some(({ name }) => isCatalogueIdentifier(name));

/** For one plan, whose steps each resolve the same queries. Those that read SQL tables are still looked up each time. */
export function withCachedFunctions(services: FuxiServices): FuxiServices {
  const known = new GenerationCache<ResolvedQuery>(Number.POSITIVE_INFINITY);
  const { sqlTables } = services;
  const resolve: SqlTables['resolve'] = (query) =>
    Object.keys(query.tables).length > 0
      ? sqlTables.resolve(query)
      : known.orCompute(`${query.withoutFiles} ${query.sql}`, () => sqlTables.resolve(query));
  return { ...services, sqlTables: { ...sqlTables, resolve } };
}

/** For a task after others that publish a schema: it finds their tables as this run will publish them. Failures of `resolve`: Conflict. */
export function withStagedTables(services: FuxiServices, runId: string, { mirrors: writers }: Pick<Task, 'mirrors'>): FuxiServices {
  if (!writers) return services;
  const { sqlTables } = services;
  const staged = writers.map((name) => stagingDirectory(runId, name));
  const resolve: SqlTables['resolve'] = (query) =>
    sqlTables.resolve({ ...query, staged }).catch((error) => {
      // The commit would be refused for the same reason.
      throw hasCode(error, 'ReadChanged') ? refuse('Conflict', error.reason, { details: [{ mayRestart: true }] }) : error;
    });
  return { ...services, sqlTables: { ...sqlTables, resolve } };
}

const unresolved = (task: Task): ResolvedTask => ({ task, stored: {}, definitions: {} });

/** Looks ahead, without listing files. A mistake is left to the planning of the task, by when an earlier task may have corrected it. */
export const tryResolveTask = (services: Services, task: Task): Promise<ResolvedTask> =>
  resolveTask(services, task, { withoutFiles: true }).catch((error) =>
    error instanceof ApplicationFailure ? unresolved(task) : Promise.reject(error),
  );

/** The task with its views among its tables too, which makes all that it needs rights on. */
export function withViews({ task, definitions }: ResolvedTask): Task {
  const views = Object.keys(definitions).filter((name) => functionAt(name) === undefined);
  if (views.length === 0) return task;
  return {
    ...task,
    inputs: { ...task.inputs, ...asInputs(Object.fromEntries(views.map((sqlTable) => [`view/${sqlTable}`, sqlSource({ sqlTable })]))) },
  };
}

/** A linked job with all that its tasks would read now, directly or through views. */
export async function resolveJob(services: Services, job: Job): Promise<Job> {
  const tasks = await mapInParallel(Object.values(job.tasks), TASKS_AT_ONCE, async (task) =>
    withViews(await tryResolveTask(services, task)),
  );
  return { ...job, tasks: Object.fromEntries(tasks.map((task) => [task.name, task])) };
}

/** Whether the task's `input` has turned out to be a view, although the task needs files to read or to divide. */
export const needsViewTask = (task: Task, resolved: Task): boolean =>
  task.inputs.input !== undefined &&
  !resolved.inputs.input &&
  (task.program.kind !== 'sql' || task.instances !== 'auto' || task.isBatched === true);

/** Whether a resolved task is a query that uses no clock, random number or list of tables, also in its views and in its choice of versions. */
export async function isRepeatableQuery({ sql }: Pick<FuxiServices, 'sql'>, task: Task): Promise<boolean> {
  const versions = sqlTablesOf(task).flatMap(([, { at }]) => (at ? `select ${at.wanted}` : []));
  if (task.program.kind !== 'sql' || readsCatalogue(task)) return false;
  // DuckDB reaches only the files that came with the job, which are in the task's record. The stages of a query with a key don't get them.
  return sql.isRepeatable([...textsOf(task.program), ...versions], { areFilesVersioned: !task.queryKey });
}
