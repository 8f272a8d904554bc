/**
 * SQL tables for jobs, in the worker. A load writes the table's new files into the job's private directory, and the job's publication moves them
 * into the table (commit-changes.ts). So the files of a load that is never committed go away with the job's other private files.
 */

import { randomUUID } from 'node:crypto';
import type { Database } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import { mapInParallel } from '../../base/in-parallel.ts';
import { onDemand } from '../../base/on-demand.ts';
import { openDatabase } from '../../datasets/client.ts';
import { DatasetError } from '../../datasets/contract.ts';
import {
  type LoadedTable,
  type QueryNames,
  type ResolvedQuery,
  replacesAll,
  type SqlTables,
  type TableDestination,
  type TableRows,
  type TrialRefusal,
  type WrittenDestination,
} from '../../fuxi/tables-contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { SqlError } from '../contract.ts';
import {
  changeOfLoad,
  expectedColumns,
  type LoadChange,
  type LoadPlan,
  withExpectedRows,
  withLoadedFiles,
  withRetypedFiles,
} from '../core/load-change.ts';
import { isSameLayout, partitionColumns, type TableLayout } from '../core/load-target.ts';
import type { ExistingLayout } from '../core/provisional-columns.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import type { TableChange } from '../core/table-change.ts';
import { jobTableName } from '../core/table-name.ts';
import type { ListedCatalogue } from '../engine/catalogue-view.ts';
import { countRows } from '../engine/changes/context.ts';
import { sqlErrorOf } from '../engine/errors.ts';
import type { NameCatalogue } from '../engine/resolve-names.ts';
import { resolveJobQuery } from '../stages/resolve-job-query.ts';
import { readCursor } from '../store/cursors.ts';
import { createFunctionStore } from '../store/function-store.ts';
import { listDefinitions, listTables } from '../store/list-tables.ts';
import { readTableAt } from '../store/read-table-at.ts';
import { readDefinition, readTables } from '../store/read-tables.ts';
import { hasSchema, listSchemas } from '../store/schema-store.ts';
import { TABLES_DIRECTORY } from '../store/store-files.ts';
import { addProgram } from '../store/table-programs.ts';
import { planTableWork, readWrittenFiles } from '../tasks/table-work.ts';
import { adoptFiles } from './adopt-files.ts';
import { createDifferences } from './differences.ts';
import { describeColumnChanges, describeLabelChanges, followsLoad, mayFollow } from './follow-program.ts';
import { isLoadManifest, type LoadManifest, type LoadSource, type ManifestToCommit, pathsHashOf } from './manifest.ts';
import { createManifestReader, createSharedManifest, readDraft, readManifest, writeDraft, writeManifest } from './manifest-files.ts';
import { beginMerge, finishMerge, isMergeDraft } from './merges.ts';
import { createMirrors } from './mirrors.ts';
import { findLayout, planLoads, type Workspace } from './plan-load.ts';
import { previewLoads } from './preview-loads.ts';
import { mismatchError } from './read-target.ts';
import { createRelations } from './relations.ts';
import { rewriteZeros, stageFiles } from './stage-files.ts';
import { createStagedChanges, readTablesAfter } from './staged-changes.ts';
import { storedRows } from './table-rows.ts';
import { forgetTrialTables, storeTrialTables } from './trial-tables.ts';
import { createWorkspaces } from './workspaces.ts';

/** A master names a table's files by its own clock. If that is further behind, their task is not skipped the next time. */
const CLOCK_SKEW_MS = 60_000;
const MANIFESTS_AT_ONCE = 8;

type Loads = Parameters<typeof planLoads>[1];

export interface SqlTablesOptions {
  /** Absent if the worker has no database. */
  db: Database | undefined;
  pangu: PanguClient;
  /** A local directory for temporary files. */
  dataDir: string;
}

export function createSqlTables({ db, pangu, dataDir }: SqlTablesOptions): SqlTables {
  const { withPlanner, withWriter } = createWorkspaces(dataDir);

  function catalogue(): Database {
    if (!db) throw new DatasetError('InvalidJob', 'the worker needs the database for SQL tables; start it with FEITIAN_DATABASE_URL');
    return db;
  }

  const parser = onDemand(() => openDatabase({ threads: 1, memoryMiB: 64, directories: [], spillDirectory: '' }));
  const readStaged = createStagedChanges(pangu);

  /** Errors: ReadChanged. */
  async function tablesAfter(changes: readonly TableChange[]): Promise<StoredTable[]> {
    const after = await readTablesAfter(catalogue(), changes);
    if ('mismatch' in after) throw mismatchError(after.mismatch);
    return after.tables;
  }

  async function resolve(request: QueryNames): Promise<ResolvedQuery> {
    const { withoutFiles, staged = [], trials = {} } = request;
    const pending = await readStaged(staged);
    const names: NameCatalogue & ListedCatalogue = {
      list: () => listTables(catalogue()),
      schemas: { list: () => listSchemas(catalogue()) },
      read: async (tables) => {
        const tried = [...new Set(tables)].filter((name) => Object.hasOwn(trials, name) && !pending.has(name));
        const stored = await readTables(
          catalogue(),
          tables.filter((name) => !pending.has(name) && !tried.includes(name)),
          { withoutFiles },
        );
        for (const name of tried) stored.push(await readTableAt(catalogue(), name, { trial: trials[name]!, mayBeView: true }));
        const changes = [...new Set(tables)].flatMap((name) => pending.get(name) ?? []);
        return [...stored, ...(await tablesAfter(changes))];
      },
      readAt: (table, choice) => readTableAt(catalogue(), table, choice),
      functions: db ? createFunctionStore(db) : { read: async () => [] },
    };
    const resolved = await resolveJobQuery((await parser.get()).connection, names, request);
    for (const { source, rows } of Object.values(resolved.tables)) {
      const change = pending.get(jobTableName(source.sqlTable));
      if (change && rows && !source.at) rows.changedBy = change.changedBy;
    }
    return resolved;
  }

  const plan = (loads: Loads, existing: ExistingLayout | undefined): Promise<LoadPlan[]> =>
    withPlanner((workspace) => planLoads(workspace, loads, existing));

  const columnsAfter: SqlTables['columnsAfter'] = (destination, columns) =>
    withJobErrors(async () => {
      const existing = await findLayout(catalogue(), destination);
      // Whether the table follows is known only when the task's sources have been read.
      const layout = existing && mayFollow(existing, destination) ? undefined : existing;
      return layout || columns.length > 0 ? (await plan([{ destination, rows: { columns, files: [] } }], layout))[0]!.layout.columns : [];
    });

  const confirmProgram: SqlTables['confirmProgram'] = async (destination, { program, isEmpty }, version) => {
    if (program && !isEmpty && replacesAll(destination))
      await addProgram(catalogue(), { name: jobTableName(destination.table), version, hash: program.hash });
  };

  const layoutAfter = (destination: TableDestination, rows: TableRows): Promise<TableLayout> =>
    withJobErrors(async () => (await plan([{ destination, rows }], await findLayout(catalogue(), destination)))[0]!.layout);

  /** @param source the new files, or who writes them. If tasks do, the manifest has no files yet. */
  async function stage(
    load: LoadSource,
    plan: LoadPlan,
    to: string,
    signal: AbortSignal,
    source: TableFile[] | 'worker' | 'tasks' = 'worker',
  ): Promise<LoadManifest> {
    const { owner, rows, destination } = load.request;
    const { writer, createsSchema } = destination;
    const [before] = plan.replaces && !plan.follows ? await readTables(catalogue(), [plan.table]) : [];
    const convert = (workspace: Workspace): Promise<TableFile[]> => stageFiles(pangu, workspace, { rows, plan, to }, signal);
    const files = source === 'worker' ? await withWriter(signal, convert) : source === 'tasks' ? [] : source;
    let change = withLoadedFiles(changeOfLoad(plan, { owner, newId: randomUUID(), writer, createsSchema }), files);
    if (load.keyed) change = withExpectedRows(change, 'unknown');
    if (before && isSameLayout(before, plan.replaces!)) {
      const retyped = await withWriter(signal, (workspace) => rewriteZeros(pangu, workspace, { before, plan, to }, signal));
      change = withRetypedFiles(change, retyped);
    }
    signal.throwIfAborted();
    return { changes: [change], load };
  }

  /** @param loads all loads of one table */
  async function stageAgain(loads: readonly { loaded: LoadedTable; manifest: LoadManifest }[], signal: AbortSignal): Promise<void> {
    // The commit has another code for a change of single rows, with which it begins again.
    if (loads.some(({ manifest }) => manifest.changes[0].expects.rows)) return;
    const requests = loads.map(({ manifest }) => manifest.load.request);
    const plans = await plan(requests, await findLayout(catalogue(), requests[0]!.destination));
    for (const [i, { loaded, manifest }] of loads.entries()) {
      if (isStagedFor(manifest.changes[0], plans[i]!)) continue;
      await writeManifest(pangu, loaded, await stage(manifest.load, plans[i]!, loaded.directory, signal));
    }
  }

  return {
    async read(name) {
      const [table] = await readTables(catalogue(), [jobTableName(name)]);
      if (!table) return undefined;
      if (table.query !== null) return { query: table.query };
      return { version: table.version, ...storedRows(table) };
    },

    resolve: (request) => withJobErrors(() => resolve(request)),

    shareManifest: (directory) => createSharedManifest(pangu, directory),

    mirrors: createMirrors(catalogue, pangu, readStaged),
    differences: createDifferences({ catalogue, pangu, layoutAfter, confirmProgram }),
    relations: createRelations(catalogue, pangu, readStaged),

    preview: (loads, stored) =>
      withJobErrors(async () => {
        const existing = await findLayout(catalogue(), loads[0]!);
        // No row has shown the table's types yet, so it is read like an empty input.
        if ((existing?.isUnfilled ?? true) && loads.every(({ isEmpty }) => isEmpty)) return undefined;
        const requests = loads.map((load) => ({ destination: load, rows: load }));
        return previewLoads(loads, await plan(requests, existing), stored);
      }),

    columnsAfter,
    hasSchema: (name) => withJobErrors(() => hasSchema(catalogue(), name)),
    list: async () => (db ? listDefinitions(db) : []),

    loadProblem: (destination, columns = []) =>
      columnsAfter(destination, columns).then(
        () => undefined,
        (error) => (error instanceof DatasetError ? error.reason : Promise.reject(error)),
      ),

    columnChanges: (destination, rows) =>
      withJobErrors(async () => {
        const existing = await findLayout(catalogue(), destination);
        if (!existing || !followsLoad(existing, destination, rows))
          return { columnChanges: [], labelChanges: existing ? describeLabelChanges(existing, rows) : [] };
        // Most loads change nothing, and need no DuckDB to tell how their types are stored.
        if (describeColumnChanges(existing.columns, rows.columns).length === 0) return { columnChanges: [], labelChanges: [] };
        const [planned] = await plan([{ destination, rows }], existing);
        return { columnChanges: describeColumnChanges(existing.columns, planned!.layout.columns), labelChanges: [] };
      }),

    confirmProgram,

    load: (request, directory, signal) =>
      withJobErrors(async () => {
        const [planned] = await plan([request], await findLayout(catalogue(), request.destination));
        const manifest = await stage({ request }, planned!, directory, signal);
        await writeManifest(pangu, { directory }, manifest);
        return { table: planned!.table, directory, rows: countRows(manifest.changes[0].add) };
      }),

    beginLoad: (whole, directory, { mayMove, instances, changes: given, shared }, signal) =>
      withJobErrors(async () => {
        const planned = (await plan([whole], await findLayout(catalogue(), whole.destination)))[0]!;
        const changes = planned.replaces ? undefined : given;
        const keyed = changes && { pathsHash: pathsHashOf(changes.paths), stale: changes.stale };
        const rows = { ...whole.rows, files: changes?.added ?? whole.rows.files };
        const adopted = mayMove ? await withPlanner((workspace) => adoptFiles(pangu, workspace, rows, planned)) : undefined;
        const source = adopted ?? (instances ? 'tasks' : 'worker');
        const manifest = await stage({ request: { ...whole, rows }, keyed }, planned, directory, signal, source);
        const { table, newId, add, expects } = manifest.changes[0];
        const isComplete = source !== 'tasks' && !expects.rows;
        const location = isComplete ? shared?.add(manifest) : undefined;
        if (source === 'tasks') await writeDraft(pangu, directory, manifest);
        else if (!location) await writeManifest(pangu, { directory }, manifest);
        const loaded = {
          table,
          directory,
          ...location,
          rows: countRows(add),
          ...(changes && { isChange: true as const }),
        };
        if (adopted)
          return {
            ...loaded,
            movesTo: `${TABLES_DIRECTORY}/${(await readDefinition(catalogue(), table))?.id ?? newId}`,
            namesAfter: String(Date.now() - CLOCK_SKEW_MS),
          };
        if (!instances) return loaded;
        const units = rows.files.map((file) => [file]);
        return { ...loaded, plan: planTableWork({ kind: 'load', columns: rows.columns, plan: planned }, units, instances, directory) };
      }),

    async finishLoad(loaded, outputs) {
      const draft = await readDraft(pangu, loaded.directory);
      const written = await readWrittenFiles(pangu, outputs);
      const { change, ...counts } = isMergeDraft(draft)
        ? finishMerge(draft, written)
        : { change: withLoadedFiles(draft.changes[0], written.add), rows: countRows(written.add) };
      await writeManifest(pangu, { directory: loaded.directory }, { changes: [change], load: draft.load });
      return { ...loaded, ...counts };
    },

    beginMerge: (loaded, instancesFor, collations) =>
      withJobErrors(async () => {
        const manifest = await readManifest<LoadManifest>(pangu, loaded);
        const [table] = await readTables(catalogue(), [loaded.table]);
        const merge = { loaded, manifest, table, instancesFor, collations };
        return withPlanner(({ connection }) => beginMerge(pangu, connection, merge));
      }),

    readCursor: (cursor) => catalogue().transaction((tx) => readCursor(tx, cursor), { isolationLevel: 'repeatable read' }),

    storeTrial: (runId, tables, change) =>
      withJobErrors(() =>
        storeTrialTables(catalogue(), runId, tables, change as ManifestToCommit[]).catch((error) =>
          hasCode(error, 'Conflict', 'TransactionConflict', 'ReadChanged') ? (error.code as TrialRefusal) : Promise.reject(error),
        ),
      ),

    forgetTrial: async (runId) => db && forgetTrialTables(db, runId),

    async change(loads) {
      const read = createManifestReader(pangu);
      const manifests = await mapInParallel(
        loads,
        MANIFESTS_AT_ONCE,
        async (load): Promise<ManifestToCommit> => ({ directory: load.directory, changes: (await read(load))?.changes }),
      );
      return { change: manifests, destinations: manifests.flatMap(({ changes }) => changes?.map(destinationOf) ?? [undefined]) };
    },

    reload: (all, signal) =>
      withJobErrors(async () => {
        const read = createManifestReader(pangu);
        const found = await mapInParallel(all, MANIFESTS_AT_ONCE, async (loaded) => ({ loaded, manifest: await read(loaded) }));
        const loads = found.flatMap(({ loaded, manifest }) => (isLoadManifest(manifest) ? { loaded, manifest } : []));
        for (const table of new Set(loads.map(({ loaded }) => loaded.table))) {
          const own = loads.filter(({ loaded }) => loaded.table === table);
          await stageAgain(own, signal);
        }
      }),
  };
}

/** Whether a staged load can be committed in place of a new one with this plan. */
function isStagedFor({ expects }: LoadChange, plan: LoadPlan): boolean {
  const [staged] = expects.columns;
  const { written, replaces, follows } = expectedColumns(plan);
  if (follows !== staged.follows || !isSameLayout(written, staged.written)) return false;
  return follows ? isSameLayout(replaces ?? written, staged.replaces ?? written) : !replaces && !staged.replaces;
}

function destinationOf({ table, layout, partition, remove: { scope }, origin }: TableChange): WrittenDestination {
  const [batch, ...supersedes] = scope?.kind === 'batches' ? scope.batches : [];
  return {
    table,
    ...(partition && { partition: Object.fromEntries(partitionColumns(layout).map(({ name }, i) => [name, partition[i]!])) }),
    ...(batch && { batch }),
    ...(supersedes.length > 0 && { supersedes }),
    ...(origin && { origin }),
  };
}

async function withJobErrors<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    const error = cause instanceof DatasetError ? cause : sqlErrorOf(cause);
    if (!(error instanceof SqlError) || error.code === 'Cancelled') throw error;
    if (error.code !== 'TooLarge') throw new DatasetError('InvalidJob', error.reason, { cause });
    throw new DatasetError('StorageFailed', `${error.reason}. Write smaller row groups, or load one partition at a time`, { cause });
  }
}
