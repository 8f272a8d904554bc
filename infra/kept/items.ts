/** Lists the kept data of each kind, as items that the budget can compare and remove. */
import { basename } from 'node:path';
import { sql } from 'drizzle-orm';
import type { FuxiServices } from '../../activities/fuxi/services.ts';
import { removeTrial } from '../../activities/fuxi/trials/stored-trial.ts';
import type { Database } from '../../services/base/database.ts';
import { inTransaction, type Queryable, rows } from '../../services/base/database.ts';
import { jobDirectory } from '../../services/fuxi/contract.ts';
import { TRIALS_DIRECTORY } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { areOverlapping, isPath } from '../../services/lineage/core/locations.ts';
import type { OpenRun } from '../../services/lineage/runs.ts';
import { releaseEntry } from '../../services/lineage/undo/entries.ts';
import { noticeRemovals } from '../../services/odps/store/readers.ts';
import { measurePastFiles, releaseOldFiles } from '../../services/odps/store/release-files.ts';
import { entriesOf } from '../../services/pangu/client.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import { undoStorage } from '../roles/pangu-master.ts';
import type { KeptItem } from './budget.ts';
import { keptEntries, removeForGood, storedBytesOf } from './outputs.ts';

export interface KeptServices extends Pick<FuxiServices, 'pangu' | 'sqlTables'> {
  /** Without it, a worker knows only kept outputs and trials. */
  db: Database | undefined;
  isRunning(workflowId: string, runId: string): Promise<boolean>;
}

export interface RemovableItem extends KeptItem {
  /** Absent for past versions, which `removeItems` releases together. */
  remove?(): Promise<void>;
}

export interface UndoEntry {
  runId: string;
  atMs: number;
  /** Without replicas, and without the files of tables. */
  bytes: number;
  locations: string[];
}

export const readUndoEntries = (db: Queryable): Promise<UndoEntry[]> =>
  rows(
    db,
    sql`select run_id as "runId", (extract(epoch from published_at) * 1000)::float8 as "atMs", bytes - table_bytes as bytes,
      jsonb_path_query_array(outputs, '$[*].output.location') as locations from lineage.journal where state = 'kept'`,
  );

export const releaseUndoEntry = (db: Database, runId: string): Promise<void> =>
  inTransaction(db, (tx) => undoStorage.serialize(tx).then(() => releaseEntry(undoStorage, tx, runId, 'released')));

/** All but the kept outputs, whose sizes take a call each. @param replicas of a usual file */
export async function listItems(services: KeptServices, replicas: number, open: readonly OpenRun[]): Promise<RemovableItem[]> {
  const { pangu, db } = services;
  const items: RemovableItem[] = [];
  for (const { path, modifiedAtMs } of await entriesOf(pangu, TRIALS_DIRECTORY)) {
    const runId = basename(path);
    const [bytes, isInUse] = [await storedBytesOf(pangu, jobDirectory(runId)), open.some((run) => run.runId === runId)];
    items.push({ kind: 'trials', usedAtMs: modifiedAtMs, bytes, isInUse, remove: () => removeTrial(services, runId) });
  }
  if (!db) return items;
  await noticeRemovals(db);
  for (const files of await measurePastFiles(db)) items.push({ kind: 'versions', ...files, bytes: replicas * files.bytes });
  for (const { runId, atMs, bytes, locations } of await readUndoEntries(db)) {
    const isRead = (root: string): boolean => isPath(root) && locations.some((location) => areOverlapping(root, location));
    const isInUse = open.some(({ startedAt, reads }) => startedAt.getTime() <= atMs && reads.some(isRead));
    if (bytes > 0 || !locations.every(isPath))
      items.push({ kind: 'replaced', usedAtMs: atMs, bytes: replicas * bytes, isInUse, remove: () => releaseUndoEntry(db, runId) });
  }
  return items;
}

/** The least recently used outputs that no open run needs, until they have this size. Indexes are small, and only expire. */
export async function oldestOutputs(pangu: PanguClient, open: readonly OpenRun[], bytesMin: number): Promise<RemovableItem[]> {
  const [reused, items] = [new Set(open.flatMap((run) => run.reused)), [] as RemovableItem[]];
  let total = 0;
  for (const { path, type, modifiedAtMs } of (await keptEntries(pangu)).sort((a, b) => a.modifiedAtMs - b.modifiedAtMs)) {
    if (total >= bytesMin) break;
    const isNewer = open.some(
      ({ keptDirectory, startedAt }) => path.startsWith(`${keptDirectory}/`) && startedAt.getTime() <= modifiedAtMs,
    );
    if (type !== 'directory' || reused.has(path) || isNewer) continue;
    const bytes = await storedBytesOf(pangu, path);
    if (bytes > 0) items.push({ kind: 'outputs', usedAtMs: modifiedAtMs, bytes, isInUse: false, remove: () => removeForGood(pangu, path) });
    total += bytes;
  }
  return items;
}

/** @param items the oldest first. An undo is older than the versions that it needs */
export async function removeItems({ db, pangu }: KeptServices, items: readonly RemovableItem[]): Promise<void> {
  for (const { remove } of items) await remove?.();
  const last = items.findLast(({ kind }) => kind === 'versions');
  if (last) await releaseOldFiles(db!, pangu, last.usedAtMs);
}
