import type { LooseColumn } from '../../../services/connections/keys-contract.ts';
import { decodeTask, type EncodedTask, encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import { instancesFor } from '../../../services/fuxi/core/plan/capacity.ts';
import type { TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import { SMALL_BYTES_MAX } from '../../../services/fuxi/core/plan/small-tasks.ts';
import { tasksOfStages, withTaskNames } from '../../../services/fuxi/core/plan/task-stages.ts';
import type { StagedChanges } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { QueryPlan } from '../../../services/fuxi/query-contract.ts';
import type { Capacity } from '../../../services/fuxi/sql-contract.ts';
import type { LoadedTable, LoadOptions, TableLoad, TableRows } from '../../../services/fuxi/tables-contract.ts';
import { replacesAll } from '../../../services/fuxi/tables-contract.ts';
import type { BegunLoad } from '../../../services/fuxi/writes-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { asJobFailure } from '../failures.ts';
import { outputFiles } from '../inputs/output-files.ts';
import { findCapacity } from '../plan/find-capacity.ts';
import { planStageTasks } from '../plan/plan-task.ts';
import { writeUniqueFile } from '../plan/store-plan.ts';
import type { FileReads } from '../record/digests.ts';
import type { FuxiServices } from '../services.ts';
import { asLoadFailure, loadTable } from './load-table.ts';

export interface TaskLoad extends Omit<TableLoad, 'rows'> {
  runId: string;
  table: TaskTable;
  /** The settings for a task that writes the files. Without them, the worker does. */
  writer?: EncodedTask;
  isOfQuery?: boolean;
  /** An export reads the task's files after the publication, so these must stay. */
  isExported?: true;
  /** The task has `cache.by`, so a compaction of its files would make all its keys run again. */
  isReadByKey?: true;
  /** The Pangu path of its `TableChanges`. */
  changes?: string | undefined;
  /** Set if the task has prepared this load itself. */
  staged?: StagedChanges | undefined;
  /** The directory of the uploaded table that the task reads. */
  upload?: string | undefined;
  /** Set if the table may get its rows in another order, unless a view among these `tables` of the query sorts them. */
  reordering?: { tables: string[]; mirrors: string[] | undefined };
  /** It may share a manifest with the other loads of its request. */
  sharesManifest?: boolean;
  /** Load the rows even if the table has them already. */
  isForced?: boolean;
  /** Set for a merge. `writer` is its name in `MergeHistory`. */
  merge?: FileReads & { writer: string };
}

/** The target size of a table's file. */
const PART_BYTES = 256 << 20;
/** A merge reads only the keys of most files. */
const MERGE_BYTES_MIN = 128 << 20;
/** Each instance reads all keys to remove, so there is only one wave of them. */
export const mergeInstances = (bytes: number, { slots }: Capacity): number => Math.min(slots, Math.ceil(bytes / MERGE_BYTES_MIN));
/** Enough for DuckDB to write wide rows, or many partitions. */
const WRITER_MIB = 2_048;

/** Writes the table of a finished task as new files of a SQL table, for `publishJob`. Failures: those of `loadTable`. */
export async function loadRows(
  services: FuxiServices,
  { runId, table, writer, isOfQuery = false, isExported, isReadByKey, changes: _, reordering: __, sharesManifest: ___, ...load }: TaskLoad,
  rows: TableRows,
  { changes, shared }: Pick<LoadOptions, 'changes' | 'shared'> = {},
): Promise<BegunLoad> {
  const request = { runId, task: table.task, rows, ...load };
  const bytes = (changes?.added ?? rows.files).reduce((sum, { size }) => sum + size, 0);
  if (!writer || rows.isEmpty) return loadTable(services, request);
  const mayMove = !table.reused && !isExported && !isReadByKey;
  // A task can't be skipped once its table has lost the file. Other loads are soon compacted, and other programs may cost much to repeat.
  if (bytes <= SMALL_BYTES_MAX)
    return loadTable(services, request, { changes, shared, mayMove: isOfQuery && mayMove && replacesAll(load.destination) });
  const capacity = await findCapacity(services, writer.resources);
  const { plan, ...loaded } = await loadTable(services, request, {
    changes,
    mayMove,
    instances: instancesFor(bytes, PART_BYTES, capacity.slots),
  });
  return plan ? { ...loaded, writing: await planWriter(services.pangu, { runId, loaded, writer }, plan, capacity) } : loaded;
}

interface WriterRequest {
  runId: string;
  loaded: LoadedTable;
  writer: EncodedTask;
}

export async function planWriter(
  pangu: PanguClient,
  { runId, loaded, writer }: Omit<WriterRequest, 'loaded'> & { loaded: Pick<LoadedTable, 'table' | 'directory'> },
  plan: QueryPlan,
  { slots, slotMiB }: Capacity,
  cpu = writer.resources.cpu,
): Promise<NonNullable<BegunLoad['writing']>> {
  try {
    const named = withTaskNames(writer.name, plan);
    const stages = tasksOfStages(
      named,
      await writeUniqueFile(pangu, `${loaded.directory}/stages`, JSON.stringify(named)),
      decodeTask(writer),
    );
    const planned = (await planStageTasks(pangu, runId, stages))[writer.name]!;
    const size = { cpu, memoryMiB: Math.floor(Math.min(WRITER_MIB, slotMiB * Math.max(1, cpu))) };
    return { task: encodeTask(stages[0]!), planned: { ...planned, slots, size } };
  } catch (error) {
    throw asJobFailure(error, `loading ${loaded.table}`);
  }
}

/** Plans the task that removes the rows which a load with a `key` replaces, if a file can have any. Idempotent. Failures: StorageFailed. */
export function createBeginMerge(services: FuxiServices) {
  return (request: WriterRequest & { looseColumns?: LooseColumn[] }): Promise<BegunLoad> =>
    withHeartbeats(async () => {
      const capacity = await findCapacity(services, request.writer.resources);
      const { plan, ...loaded } = await services.sqlTables.beginMerge(
        request.loaded,
        (bytes) => mergeInstances(bytes, capacity),
        request.looseColumns,
      );
      return plan ? { ...loaded, writing: await planWriter(services.pangu, { ...request, loaded }, plan, capacity) } : loaded;
    }).catch((error) => Promise.reject(asLoadFailure(error, `merging into ${request.loaded.table}`)));
}

/** Completes a load with the files that its task has written. Idempotent. Failures: StorageFailed. */
export function createFinishLoad({ pangu, sqlTables }: FuxiServices) {
  return ({ runId, loaded, written }: { runId: string; loaded: LoadedTable; written: TaskTable }): Promise<LoadedTable> =>
    withHeartbeats(async () => {
      const outputs = (await outputFiles(pangu, runId, written)).map(({ path }) => path);
      return sqlTables.finishLoad(loaded, outputs);
    }).catch((error) => Promise.reject(asJobFailure(error, `loading ${loaded.table}`)));
}
