/**
 * SQL tables for jobs, in the worker. A load writes the table's new files into the job's private directory, and the job's publication moves them
 * into the table (commit-changes.ts). So the files of a load that is never committed go away with the job's other private files.
 */

import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { Database } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { mapInParallel } from '../../base/in-parallel.ts';
import { onDemand } from '../../base/on-demand.ts';
import { isMerge } from '../../base/output-mode.ts';
import { openDatabase } from '../../datasets/client.ts';
import { DatasetError } from '../../datasets/contract.ts';
import {
  type QueryNames,
  type ResolvedQuery,
  replacesAll,
  type SqlTables,
  type TableDestination,
  type TableLoad,
  type TableRows,
  type TrialRefusal,
  type WrittenDestination,
} from '../../fuxi/tables-contract.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { SqlError } from '../contract.ts';
import { batchOfFile } from '../core/batches.ts';
import { needsPortableForm } from '../core/column-form.ts';
import { isSameLayout, partitionColumns, type TableLayout } from '../core/load-target.ts';
import type { ExistingLayout } from '../core/provisional-columns.ts';
import type { TableFile } from '../core/stored-table.ts';
import { jobTableName } from '../core/table-name.ts';
import { writerOfFile } from '../core/writers.ts';
import type { ListedCatalogue } from '../engine/catalogue-view.ts';
import { countRows } from '../engine/changes/context.ts';
import { sqlErrorOf } from '../engine/errors.ts';
import { earlierTypeNotes } from '../engine/new-columns.ts';
import type { NameCatalogue } from '../engine/resolve-names.ts';
import { resolveJobQuery } from '../stages/resolve-job-query.ts';
import { readCursor } from '../store/cursors.ts';
import { createFunctionStore } from '../store/function-store.ts';
import { listDefinitions, listTables } from '../store/list-tables.ts';
import { readTableAt } from '../store/read-table-at.ts';
import { readDefinition, readTables } from '../store/read-tables.ts';
import { hasSchema, listSchemas } from '../store/schema-store.ts';
import { TABLES_DIRECTORY } from '../store/store-files.ts';
import { createPortableGate, createVectorGate } from '../store/table-format.ts';
import { addProgram } from '../store/table-programs.ts';
import { planTableWork, readWrittenFiles, sizeOfFiles } from '../tasks/table-work.ts';
import { adoptFiles } from './adopt-files.ts';
import { createDifferences } from './differences.ts';
import { describeColumnChanges, describeLabelChanges, followsLoad, mayFollow } from './follow-program.ts';
import {
  draftPath,
  type LoadChange,
  type Manifest,
  manifestPath,
  overlap,
  pathsHashOf,
  type SchemaManifest,
  type StagedLoad,
} from './manifest.ts';
import { createManifestReader, createSharedManifest, writeManifest } from './manifest-files.ts';
import { createMirrors } from './mirrors.ts';
import { createPendingTables } from './pending-tables.ts';
import { findLayout, type LoadPlan, planLoads, type Workspace } from './plan-load.ts';
import { findCandidates, mergeWork } from './plan-merge.ts';
import { queryAfterLoads } from './query-after.ts';
import { createRelations } from './relations.ts';
import { rewriteZeros, stageFiles } from './stage-files.ts';
import { storedRows } from './table-rows.ts';
import { forgetTrialTables, storeTrialTables } from './trial-tables.ts';
import { createWorkspaces } from './workspaces.ts';

/** A master before 0.4 refuses a load whose table follows with other columns. The commit is then repeated until the master is upgraded. */
const OLD_MASTER_WAIT_MS = 1_000;
/** A master names a table's files by its own clock. If that is further behind, their task is not skipped the next time. */
const CLOCK_SKEW_MS = 60_000;
const MANIFESTS_AT_ONCE = 8;

type Loads = Parameters<typeof planLoads>[1];

export interface SqlTablesOptions {
  /** Absent if the worker has no database. */
  db: Database | undefined;
  pangu: PanguClient;
  /** Without it, loads write only the first format of tables. */
  nuwa?: NuwaClient;
  /** A local directory for temporary files. */
  dataDir: string;
}

export function createSqlTables({ db, pangu, nuwa, dataDir }: SqlTablesOptions): SqlTables {
  const { withPlanner, withWriter } = createWorkspaces(dataDir);

  const vectors = db && createVectorGate(db, nuwa);
  const portable = db && createPortableGate(db, nuwa);

  function catalogue(): Database {
    if (!db) throw new DatasetError('InvalidJob', 'the worker needs the database for SQL tables; start it with FEITIAN_DATABASE_URL');
    return db;
  }

  const parser = onDemand(() => openDatabase({ threads: 1, memoryMiB: 64, directories: [], spillDirectory: '' }));
  const readPending = createPendingTables(pangu);

  async function resolve(request: QueryNames): Promise<ResolvedQuery> {
    const { withoutFiles, mirrors = [], trials = {} } = request;
    const pending = await readPending(mirrors);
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
        return [...stored, ...[...new Set(tables)].flatMap((name) => pending.get(name) ?? [])];
      },
      readAt: (table, choice) => readTableAt(catalogue(), table, choice),
      functions: db ? createFunctionStore(db) : { read: async () => [] },
    };
    const resolved = await resolveJobQuery((await parser.get()).connection, names, request);
    for (const { source, rows } of Object.values(resolved.tables)) {
      const copy = pending.get(jobTableName(source.sqlTable));
      if (copy && rows && !source.at) rows.changedBy = copy.changedBy;
    }
    return resolved;
  }

  async function plan(loads: Loads, existing: ExistingLayout | undefined, allowsPortable = portable!.allows): Promise<LoadPlan[]> {
    return withPlanner((workspace) => planLoads({ ...workspace, allowsPortable }, loads, existing));
  }

  /** Like `plan`, but records the format that the plans need. That can't wait for the commit, which any release could make from the staged files. */
  async function planToStage(loads: Loads, existing: ExistingLayout | undefined): Promise<LoadPlan[]> {
    const plans = await plan(loads, existing);
    const isPortable = plans.some(({ layout }) => layout.columns.some((column) => column.isPortable));
    return !isPortable || (await portable!.record()) ? plans : plan(loads, existing, async () => false);
  }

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
    request: TableLoad,
    plan: LoadPlan & Pick<StagedLoad, 'newId' | 'changes'>,
    to: string,
    signal: AbortSignal,
    source: TableFile[] | 'worker' | 'tasks' = 'worker',
  ): Promise<Manifest> {
    const [before] = plan.replaces && !plan.follows ? await readTables(catalogue(), [plan.table]) : [];
    const convert = (workspace: Workspace): Promise<TableFile[]> => stageFiles(pangu, workspace, { rows: request.rows, plan, to }, signal);
    const files = source === 'worker' ? await withWriter(signal, convert) : source === 'tasks' ? [] : source;
    const staged: StagedLoad = { ...plan, owner: request.owner, files, createsSchema: request.destination.createsSchema };
    if (before && isSameLayout(before, plan.replaces!))
      staged.rewritten = await withWriter(signal, (workspace) => rewriteZeros(pangu, workspace, { before, plan, to }, signal));
    signal.throwIfAborted();
    return { request, staged };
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

    mirrors: createMirrors(catalogue, pangu, vectors, portable),
    differences: createDifferences({ catalogue, pangu, vectors, format: portable, layoutAfter, confirmProgram }),
    relations: createRelations(catalogue, pangu, portable, readPending),

    queryAfter: (loads, stored) =>
      withJobErrors(async () => {
        const existing = await findLayout(catalogue(), loads[0]!);
        // No row has shown the table's types yet, so it is read like an empty input.
        if ((existing?.isUnfilled ?? true) && loads.every(({ isEmpty }) => isEmpty)) return undefined;
        return queryAfterLoads(
          loads,
          await plan(
            loads.map((load) => ({ destination: load, rows: load })),
            existing,
          ),
          stored,
        );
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

    earlierTypes: (destination, rows) =>
      withJobErrors(async () => {
        if (!rows.columns.some(({ type }) => needsPortableForm(type)) || (await portable!.allows())) return [];
        const existing = await findLayout(catalogue(), destination);
        const [planned] = await plan([{ destination, rows }], existing);
        const added = planned!.layout.columns.filter(({ id }) => !existing?.columns.some((column) => column.id === id));
        return earlierTypeNotes(rows.columns, added);
      }),

    confirmProgram,

    load: (request, directory, signal) =>
      withJobErrors(async () => {
        const [planned] = await planToStage([request], await findLayout(catalogue(), request.destination));
        const manifest = await stage(request, planned!, directory, signal);
        await writeManifest(pangu, { directory }, manifest);
        return { table: planned!.table, directory, rows: countRows(manifest.staged.files) };
      }),
    beginLoad: (whole, directory, { mayMove, instances, changes: given, shared }, signal) =>
      withJobErrors(async () => {
        const planned: Parameters<typeof stage>[1] = (await planToStage([whole], await findLayout(catalogue(), whole.destination)))[0]!;
        const changes = planned.replaces ? undefined : given;
        if (changes) planned.changes = { pathsHash: pathsHashOf(changes.paths), stale: changes.stale };
        const rows = { ...whole.rows, files: changes?.added ?? whole.rows.files };
        const request = { ...whole, rows };
        const [{ table }, newId] = [planned, randomUUID()];
        const adopted = mayMove ? await withPlanner((workspace) => adoptFiles(pangu, workspace, rows, planned)) : undefined;
        const source = adopted ?? (instances ? 'tasks' : 'worker');
        const manifest = await stage(request, { ...planned, newId }, directory, signal, source);
        const isComplete = source !== 'tasks' && !changes && !isMerge(planned);
        const location = isComplete ? shared?.add(manifest) : undefined;
        if (source === 'tasks') await pangu.writeFile(draftPath(directory), JSON.stringify(manifest), { parents: true });
        else if (!location) await writeManifest(pangu, { directory }, manifest);
        const loaded = {
          table,
          directory,
          ...location,
          rows: countRows(manifest.staged.files),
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
    async finishLoad(load, outputs) {
      const {
        rowsBefore,
        candidateRows,
        foreign = [],
        ...manifest
      }: Manifest = JSON.parse(String(await pangu.readFile(draftPath(load.directory))));
      const { add, remove = [], changesNothing } = await readWrittenFiles(pangu, outputs);
      const { staged } = manifest;
      const rows = countRows(staged.merged ? staged.files : add);
      if (!staged.merged) staged.files = add;
      else if (changesNothing && !foreign.some((path) => remove.includes(path))) staged.files = [];
      // Without `merged`, the commit makes the merge begin again.
      else staged.merged = (await vectors!.admits(add)) ? { ...staged.merged, add, remove } : undefined;
      await pangu.writeFile(manifestPath(load.directory), JSON.stringify(manifest));
      const keptRows = candidateRows && remove.reduce((kept, path) => kept - candidateRows[path]!, rowsBefore! + countRows(add));
      return { ...load, rows, keptRows };
    },
    beginMerge: (load, instancesFor, looseColumns) =>
      withJobErrors(async () => {
        const { request, staged } = (await createManifestReader(pangu)(load))!;
        const [table] = await readTables(catalogue(), [staged.table]);
        const { candidates, isOutdated } = table
          ? await withPlanner(({ connection }) => findCandidates(connection, table, staged, looseColumns))
          : { candidates: [], isOutdated: staged.changes !== undefined };
        // Without `merged`, the commit makes the load begin again.
        staged.merged = isOutdated ? undefined : { base: table && { id: table.id, version: table.version }, remove: [], add: [] };
        // A call that has timed out may still be running, with another version of the table.
        const directory = `${load.directory}/${newId('merge')}`;
        const rowsBefore = countRows(table?.files.filter((file) => overlap(staged.partition, file.partition)) ?? []);
        const candidateRows = Object.fromEntries(candidates.map(({ path, rows }) => [path, rows]));
        const { writer } = request.destination;
        const foreign = candidates.flatMap((file) => (batchOfFile(file) || (writer && writerOfFile(file) !== writer) ? file.path : []));
        const manifest: Manifest = { request, staged, rowsBefore, candidateRows, foreign };
        await pangu.writeFile((candidates.length > 0 ? draftPath : manifestPath)(directory), JSON.stringify(manifest), { parents: true });
        if (candidates.length === 0) return { ...load, directory, keptRows: rowsBefore };
        const work = mergeWork(staged, candidates, await vectors!.markable(candidates), looseColumns);
        const units = candidates.map((file) => [file]);
        const shared = staged.changes?.stale?.files ?? staged.files;
        return { ...load, directory, plan: planTableWork(work, units, instancesFor(sizeOfFiles(candidates)), directory, shared) };
      }),

    readCursor: (cursor) => catalogue().transaction((tx) => readCursor(tx, cursor), { isolationLevel: 'repeatable read' }),

    storeTrial: (runId, tables, change) =>
      withJobErrors(() =>
        storeTrialTables(catalogue(), runId, tables, change as LoadChange[]).catch((error) =>
          hasCode(error, 'Conflict', 'TransactionConflict', 'ReadChanged') ? (error.code as TrialRefusal) : Promise.reject(error),
        ),
      ),

    forgetTrial: async (runId) => db && forgetTrialTables(db, runId),

    async change(loads) {
      const readManifest = createManifestReader<Manifest | SchemaManifest>(pangu);
      const changes = await mapInParallel(loads, MANIFESTS_AT_ONCE, async (load): Promise<LoadChange> => {
        const manifest = await readManifest(load);
        if (manifest && 'relations' in manifest) return { directory: load.directory, relations: manifest.relations };
        if (manifest && 'mirror' in manifest) return { directory: load.directory, mirror: manifest.mirror };
        // An older worker may have staged the load, and has kept the writer only in the request.
        const writer = manifest?.request.destination.writer;
        return { directory: load.directory, ...(manifest && { staged: { ...manifest.staged, ...(writer && { writer }) } }) };
      });
      return { change: changes, destinations: changes.flatMap(destinationsOf) };
    },

    reload: (loads, signal) =>
      withJobErrors(async () => {
        const readManifest = createManifestReader(pangu);
        let hasStaged = false;
        for (const table of new Set(loads.flatMap(({ table, isMirror }) => (isMirror ? [] : table)))) {
          const own = loads.filter((load) => load.table === table);
          const manifests = (await Promise.all(own.map((load) => readManifest(load)))).filter((manifest) => manifest !== undefined);
          if (manifests.length < own.length || manifests.some(({ staged }) => isMerge(staged) || staged.changes)) continue;
          const plans = await planToStage(
            manifests.map(({ request }) => request),
            await findLayout(catalogue(), { table, createsSchema: manifests[0]!.staged.createsSchema }),
          );
          for (const [i, { request, staged }] of manifests.entries()) {
            if (isStagedFor(staged, plans[i]!)) continue;
            await writeManifest(pangu, own[i]!, await stage(request, plans[i]!, own[i]!.directory, signal));
            hasStaged = true;
          }
        }
        if (!hasStaged) await delay(OLD_MASTER_WAIT_MS, undefined, { signal });
      }),
  };
}

/** Whether a staged load can be committed in place of a new one with this plan. */
function isStagedFor(staged: StagedLoad, { layout, replaces, follows }: LoadPlan): boolean {
  if (follows !== staged.follows || !isSameLayout(layout, staged.layout)) return false;
  return follows ? isSameLayout(replaces ?? layout, staged.replaces ?? layout) : !replaces && !staged.replaces;
}

function destinationsOf({ staged, mirror, relations }: LoadChange): (WrittenDestination | undefined)[] {
  if (mirror) return mirror.changes.map(({ state }) => ({ table: state.name }));
  if (relations) return relations.changes.map(({ name, origin }) => ({ table: name, origin }));
  return [staged && destinationOf(staged)];
}

function destinationOf({ table, layout, partition, batch, supersedes }: StagedLoad): TableDestination {
  if (partition.length === 0) return { table, batch, supersedes };
  return { table, batch, supersedes, partition: Object.fromEntries(partitionColumns(layout).map(({ name }, i) => [name, partition[i]!])) };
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
