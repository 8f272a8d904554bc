import { mapInParallel } from '../../../services/base/in-parallel.ts';
import { type ChangedRows, replacesAll, type SharedManifest } from '../../../services/fuxi/tables-contract.ts';
import type { BegunLoad, PreparedLoad } from '../../../services/fuxi/writes-contract.ts';
import { sortsRows } from '../../../services/odps/core/sorts-rows.ts';
import { findColumn } from '../../../services/odps/core/table-columns.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { columnsHashOf } from '../hash.ts';
import { withStagedTables } from '../inputs/resolve-task.ts';
import type { TableChanges } from '../plan/plan-carried.ts';
import { readStored } from '../plan/store-plan.ts';
import { hashReadFiles } from '../record/digests.ts';
import type { FuxiServices } from '../services.ts';
import { TASKS_AT_ONCE } from '../services.ts';
import { assertNotRestored, withoutExpiredClearance } from './check-restored.ts';
import { createCompareLoads, findLoaded } from './compare-loads.ts';
import type { InspectedLoad } from './find-load-notes.ts';
import { inspectLoad, loadNotes } from './find-load-notes.ts';
import { asLoadFailure, newLoadDirectory } from './load-table.ts';
import type { TaskLoad } from './load-task-table.ts';
import { loadRows } from './load-task-table.ts';
import { compareSkippedLoad } from './skipped-load.ts';
import { checkUploadedRows } from './uploaded-rows.ts';

const SMALL_LOADS_AT_ONCE = 50;

/** All steps between a job's last task and its commit, for some of its SQL tables. None makes anything visible. Idempotent. Failures: those of the steps. */
export function createPrepareLoads(services: FuxiServices) {
  async function prepareAll(loads: TaskLoad[]): Promise<PreparedLoad[]> {
    const shared = services.sqlTables.shareManifest(newLoadDirectory(loads[0]!.runId, 'loads'));
    // The more loads run at once, the more of their statements are combined.
    const atOnce = loads.every(({ table }) => table.written ?? table.reused) ? SMALL_LOADS_AT_ONCE : TASKS_AT_ONCE;
    const prepared = await mapInParallel(loads, atOnce, async (load): Promise<PreparedLoad> => {
      const compared = await compareSkippedLoad(services, load);
      if (compared) return { notes: [], compared, loaded: undefined };
      return prepareLoad(services, load, load.sharesManifest && !load.reordering ? shared : undefined);
    });
    await shared.write().catch((error) => Promise.reject(asLoadFailure(error, 'preparing the tables')));
    return prepared;
  }
  return (loads: TaskLoad[]): Promise<PreparedLoad[]> => withHeartbeats(() => prepareAll(loads));
}

export async function prepareLoad(
  services: FuxiServices,
  { isForced, upload, merge, staged, ...given }: TaskLoad,
  shared?: SharedManifest,
): Promise<PreparedLoad> {
  const load = { ...given, destination: await withoutExpiredClearance(services, given.destination) };
  const inspected = await inspectLoad(services, load);
  if (upload)
    inspected.rows = await checkUploadedRows(services, { task: load.table.task, upload, destination: load.destination }, inspected.rows);
  const { target, rows, columnChanges, labelChanges } = inspected;
  if (target) await assertNotRestored(services, load.destination, target);
  const whyWhole = load.reordering && (await findSortingView(services, load.runId, load.reordering));
  const mayReorder = load.reordering !== undefined && whyWhole === undefined;
  // An earlier program may have loaded the same rows into other columns.
  const toCompare = { ...load, mayReorder, isForced: isForced || columnChanges.length + labelChanges.length > 0 };
  const compared = (await createCompareLoads(services)({ runId: load.runId, loads: [toCompare] }))[0]!;
  if (compared.unchanged && target) await services.sqlTables.confirmProgram(load.destination, rows, target.version);
  const write = async (): Promise<BegunLoad> =>
    staged?.loaded ?? loadRows(services, load, rows, { changes: await findChanges(services, load, inspected), shared });
  const loaded = compared.unchanged ? undefined : await write();
  const output = { location: jobTableName(load.destination.table), partition: load.destination.partition };
  const earlierMerge = merge && target ? await services.otherRuns?.earlierMerge(output, merge.writer) : undefined;
  const readFilesHash = merge && (await hashReadFiles(services.pangu, merge));
  const isExact = mayReorder && (await services.sqlTables.differences.storesExactly(load.destination, rows));
  return {
    ...loadNotes(load, inspected),
    ...{ compared, loaded, earlierMerge, readFilesHash },
    ...(!target?.files.length && { isFirst: true }),
    ...(whyWhole && { replacement: { way: 'whole', because: whyWhole } }),
    ...(staged && { replacement: staged.replacement }),
    ...(isExact && { exactColumns: columnsHashOf(rows) }),
  };
}

/** @returns a sentence about the view, if there is one */
async function findSortingView(
  services: FuxiServices,
  runId: string,
  { tables, mirrors }: NonNullable<TaskLoad['reordering']>,
): Promise<string | undefined> {
  const { sqlTables } = withStagedTables(services, runId, { mirrors });
  const { definitions } = await sqlTables.resolve({
    sql: '',
    tables: Object.fromEntries(tables.map((sqlTable) => [sqlTable, { sqlTable }])),
    withoutFiles: true,
  });
  const view = Object.keys(definitions).find((name) => sortsRows(definitions[name]!));
  return view && `the view ${view} has "order by"`;
}

/** Undefined unless the table still has the task's earlier output, with the same columns, and with its keys as they were. */
async function findChanges(
  services: FuxiServices,
  load: TaskLoad,
  { target, rows, columnChanges }: InspectedLoad,
): Promise<ChangedRows | undefined> {
  if (!load.changes || !target || !replacesAll(load.destination) || columnChanges.length > 0) return undefined;
  const { since, stale, added } = await readStored<TableChanges>(services.pangu, load.changes);
  if (stale.key.some((name) => findColumn(target.columns, name)?.type !== findColumn(rows.columns, name)!.type)) return undefined;
  const found = await findLoaded(services, load.runId, load, since);
  return found && { paths: found.paths, stale, added };
}
