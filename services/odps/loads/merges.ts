/** The steps of a load that removes single rows: a merge, or the changes of a keyed task. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { newId } from '../../base/ids.ts';
import type { LooseColumn } from '../../connections/keys-contract.ts';
import type { QueryPlan } from '../../fuxi/query-contract.ts';
import type { LoadedTable } from '../../fuxi/tables-contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { batchOfFile } from '../core/batches.ts';
import { type LoadChange, withExpectedRows, withLoadedFiles, withReplacedFiles } from '../core/load-change.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { overlap } from '../core/table-change.ts';
import { writerOfFile } from '../core/writers.ts';
import { countRows } from '../engine/changes/context.ts';
import type { WrittenFiles } from '../engine/changes/rewrite-file.ts';
import { planTableWork, sizeOfFiles } from '../tasks/table-work.ts';
import { type LoadManifest, pathsHashOf } from './manifest.ts';
import { writeDraft, writeManifest } from './manifest-files.ts';
import { findCandidates, mergeWork } from './plan-merge.ts';

export interface MergeDraft extends LoadManifest {
  /** The row counts of the table or partition, and by path those of the files that the merge may remove. */
  rowsBefore: number;
  candidateRows: Record<string, number>;
  /** Those of them with a batch, or another writer. A merge must take rows over from them even if no value changes. */
  foreign?: string[];
}

export const isMergeDraft = (draft: LoadManifest): draft is MergeDraft => 'candidateRows' in draft;

interface MergeToBegin {
  loaded: LoadedTable;
  manifest: LoadManifest;
  table: StoredTable | undefined;
  instancesFor(bytes: number): number;
  collations: LooseColumn[] | undefined;
}

export async function beginMerge(
  pangu: PanguClient,
  connection: DuckDBConnection,
  { loaded, manifest, table, instancesFor, collations }: MergeToBegin,
): Promise<LoadedTable & { plan?: QueryPlan }> {
  const { load } = manifest;
  const pathsHash = load.keyed?.pathsHash;
  const isOutdated = pathsHash !== undefined && (!table || pathsHash !== pathsHashOf(table.files.map(({ path }) => path)));
  const base = table && { id: table.id, version: table.version };
  // The commit refuses unknown rows, which makes the load begin again.
  const change = withExpectedRows(manifest.changes[0], isOutdated ? 'unknown' : { base, pathsHash });
  const candidates = table && !isOutdated ? await findCandidates(connection, table, manifest, collations) : [];
  const rowsBefore = countRows(table?.files.filter((file) => overlap(change.partition, file.partition)) ?? []);

  // A call that has timed out may still be running, with another version of the table.
  const directory = `${loaded.directory}/${newId('merge')}`;
  if (candidates.length === 0) {
    await writeManifest(pangu, { directory }, { changes: [change], load });
    return { ...loaded, directory, keptRows: rowsBefore };
  }
  const candidateRows = Object.fromEntries(candidates.map(({ path, rows }) => [path, rows]));
  const foreign = candidates.filter((file) => isForeign(file, change)).map(({ path }) => path);
  const draft: MergeDraft = { changes: [change], load, rowsBefore, candidateRows, foreign };
  await writeDraft(pangu, directory, draft);

  const work = mergeWork(manifest, candidates, collations);
  const units = candidates.map((file) => [file]);
  const shared = load.keyed?.stale.files ?? change.add;
  return { ...loaded, directory, plan: planTableWork(work, units, instancesFor(sizeOfFiles(candidates)), directory, shared) };
}

const isForeign = (file: TableFile, { writer }: LoadChange): boolean =>
  batchOfFile(file) !== undefined || (writer !== undefined && writerOfFile(file) !== writer);

/** Adds what the merge's task has written. A merge that changes no value adds and removes nothing. */
export function finishMerge(
  { changes: [change], rowsBefore, candidateRows, foreign = [] }: MergeDraft,
  { add, remove = [], changesNothing }: WrittenFiles,
): { change: LoadChange; rows: number; keptRows: number } {
  const hasNoEffect = changesNothing && !foreign.some((path) => remove.includes(path));
  return {
    change: hasNoEffect ? withLoadedFiles(change, []) : withReplacedFiles(change, { add, remove }),
    rows: countRows(change.add),
    keptRows: remove.reduce((kept, path) => kept - candidateRows[path]!, rowsBefore + countRows(add)),
  };
}
