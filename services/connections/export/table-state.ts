/** Reads what the marker table knows of a table, and compares that with the table itself. Callers hold the table's export lock. */
import { type ExportLog, hasKeys, hasValidCursor, invalidate, type LogEntry } from '../core/export-log.ts';
import type { DatabaseExport } from '../database-contract.ts';
import type { ExportTable, TableDescription } from '../export-table.ts';
import { deleteKeys } from './key-sets.ts';
import { type FoundMarkers, findMarkers } from './markers.ts';
import { listSql, readRecords, saveRecords } from './records.ts';
import { asLost, findLoss, type Sample } from './witnesses.ts';

export interface TableState extends Pick<FoundMarkers, 'marker' | 'staleSql'> {
  existing: TableDescription | undefined;
  log: ExportLog;
  samples: Sample[];
}

export async function readState(table: ExportTable, { scope, publication }: DatabaseExport): Promise<TableState> {
  const existing = await table.describe();
  const hasMarkers = await table.hasMarkers();
  const samples = hasMarkers ? await readRecords<Sample>(table, listSql('witnesses', table.name)) : [];
  if (!existing || !hasMarkers) {
    const log = { entries: [], unlogged: [], loss: existing ? undefined : 'does not exist' };
    return { existing, log, samples: asLost(samples), marker: undefined, staleSql: 'true' };
  }
  const stored = (await readRecords<LogEntry>(table, listSql('log', table.name))).sort((a, b) => a.atMs - b.atMs);
  const isEmpty = (await table.query(`select 1 from ${table.sql} limit 1`)).length === 0;
  const sinceMs = stored.length === 0 ? 0 : Math.min(publication.atMs, stored.find(hasValidCursor)?.atMs ?? publication.atMs);
  const { marker, staleSql, recent, isRecreated } = await findMarkers(table, { id: existing.id, isEmpty }, scope, sinceMs);
  const logged = new Set(stored.map(({ runId }) => runId));
  const unlogged = recent.filter(({ runId }) => !logged.has(runId)).map(({ atMs, digest }) => ({ atMs, isAppend: digest !== '' }));

  const isEmptied = isEmpty && stored.some(({ rows }) => rows > 0);
  const loss = isRecreated ? 'was created again' : isEmptied ? 'was emptied' : await findLoss(table, existing.columns, samples);
  if (!loss) return { existing, marker, staleSql, samples, log: { entries: stored, unlogged } };
  // Any of the remaining rows may be those of a logged export, so its place in the order still counts.
  const summaries = isEmpty ? [] : stored.map((entry): LogEntry => ({ ...entry, isSummary: true }));
  return {
    existing,
    marker,
    staleSql,
    samples: asLost(samples),
    log: { entries: invalidate(summaries, loss, () => true), unlogged, loss },
  };
}

/** @param added the entry whose keys are saved next */
export async function saveState(
  table: ExportTable,
  tableId: string,
  entries: LogEntry[],
  added: LogEntry,
  samples: Sample[],
): Promise<void> {
  const log = listSql('log', table.name);
  const kept = new Set(entries.filter((entry) => hasKeys(entry) && entry.id !== added.id).map(({ id }) => id));
  const outdated = (await readRecords<LogEntry>(table, log)).filter((entry) => hasKeys(entry) && !kept.has(entry.id));
  await deleteKeys(table, outdated);
  await saveRecords(table, tableId, log, entries);
  await saveRecords(table, tableId, listSql('witnesses', table.name), samples);
}
