/** The steps of an export that all databases share. All tables are locked, judged and staged first. Then one transaction writes them, with their markers. */
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isAppend, isMerge, modeOf } from '../../base/output-mode.ts';
import type { DatabaseUrl } from '../core/database-url.ts';
import { canKeepOrder, isSuperseded, outOfOrder, whyIncomplete } from '../core/export-log.ts';
import { hasOtherRows, markerName, SUPERSEDED, skippedExport } from '../core/export-marker.ts';
import { refusedValueOf } from '../core/refused-value.ts';
import type { DatabaseSession, ExportedRows, ExportResult, Workspace } from '../database-contract.ts';
import { type ExportDatabase, type OpenExport, refuse } from '../export-table.ts';
import { stagedHashSql, storedHashSql, targetsOf } from './compare-sql.ts';
import { checkMarkerPrivileges, findMarker } from './markers.ts';
import { hashOf } from './records.ts';
import { stageRows, writeRowsFile } from './stage-rows.ts';
import { readState } from './table-state.ts';
import { entryIdOf, type StagedExport, writeTable } from './write-table.ts';

interface TableExport extends StagedExport {
  /** Set once nothing is left to write. */
  result?: ExportResult | undefined;
}

export function exportMethods(
  { host, port, database }: DatabaseUrl,
  open: OpenExport,
): Pick<DatabaseSession, 'databaseId' | 'writeAll' | 'checkAll'> {
  return {
    databaseId: hashOf(JSON.stringify([host, port, database])),
    writeAll: async (exports, workspace) => withTables(await open({ isDryRun: false }), exports, workspace, writeTables),
    checkAll: async (exports, workspace) => withTables(await open({ isDryRun: true }), exports, workspace, checkTables),
  };
}

async function withTables<Result>(
  database: ExportDatabase,
  given: readonly ExportedRows[],
  workspace: Workspace,
  use: (exports: TableExport[], database: ExportDatabase) => Promise<Result>,
): Promise<Result> {
  const directory = await mkdtemp(join(workspace.directory, 'export-'));
  try {
    const opened: Pick<TableExport, 'table' | 'target' | 'file'>[] = [];
    for (const { target, rows } of given) {
      const table = await database.table(target.table);
      const same = opened.find((each) => each.table.sql === table.sql);
      if (same) refuse(`${same.target.table} and ${target.table} are the same table; write it in one task`);
      opened.push({ table, target, file: await writeRowsFile(table, { target, rows }, workspace, join(directory, `${opened.length}`)) });
    }
    // A fixed order keeps two exports from waiting for each other.
    await database.lock(opened.map(({ table }) => table).sort((a, b) => (a.sql < b.sql ? -1 : 1)));
    const exports: TableExport[] = [];
    for (const each of opened) exports.push({ ...each, state: await readState(each.table, each.target), assignments: [] });
    return await use(exports, database);
  } catch (error) {
    throw refusedValueOf(error) ?? error;
  } finally {
    await Promise.allSettled([database.release(), rm(directory, { recursive: true })]);
  }
}

async function checkTables(exports: TableExport[]): Promise<(string | undefined)[]> {
  const reasons = exports.map(({ state, target }) => whyIncomplete(state.log, target));
  if (reasons.some(Boolean)) return reasons;
  for (const { table, target, state, assignments } of await stageTables(exports)) {
    await checkMarkerPrivileges(table);
    if (!state.existing) continue;
    if (modeOf(target) === 'replace') await table.clear();
    if (assignments.length > 0) await table.write(assignments);
  }
  return reasons;
}

async function writeTables(exports: TableExport[], database: ExportDatabase): Promise<ExportResult[]> {
  const staged = await stageTables(exports);
  await database.transact(async () => {
    // Staging takes time, and the locks keep out only other exports.
    for (const each of staged.filter(({ state }) => state.existing)) {
      each.state = await readState(each.table, each.target);
      assertWritable(each);
    }
    // A table comes after those that its foreign keys refer to.
    for (const { table, target } of staged.toReversed()) if (modeOf(target) === 'replace') await table.clear();
    const written = [];
    for (const each of staged) written.push({ each, ...(await writeTable(each)) });
    for (const { each, rows, record } of written) {
      await record();
      const warnings = rows > 0 ? await each.table.advanceSequences(each.assignments) : [];
      const notes =
        rows < each.file.count ? [`${each.file.count - rows} of the rows are left out, because a later run has written their keys.`] : [];
      each.result = { rows, notes: [...warnings, ...notes], ...(warnings.length > 0 && { warnings }) };
    }
  });
  return exports.map(({ result }) => result!);
}

/** @returns the exports that have something to write */
async function stageTables(exports: TableExport[]): Promise<TableExport[]> {
  for (const each of exports) each.result = await resultWithoutWriting(each);
  const pending = exports.filter(({ result }) => !result);
  const replaced = pending.filter(({ target, state }) => modeOf(target) === 'replace' && state.existing);
  for (const { table, target } of replaced) {
    const other = await table.cascadesTo(replaced.map((each) => each.table));
    if (other)
      refuse(`replacing the rows of ${target.table} would delete or change rows of ${other} by a foreign key; merge with a "key" instead`);
  }
  for (const each of pending) each.assignments = await stageRows(each.table, each.target, each.file, each.state.existing);
  return pending;
}

async function resultWithoutWriting(each: TableExport): Promise<ExportResult | undefined> {
  const { table, target, file, state } = each;
  const ownId = entryIdOf(table, target);
  const own = isMerge(target) && state.log.entries.find(({ id }) => id === ownId);
  if (own) return { rows: own.rows, notes: [] };
  if (isSuperseded(state.log, target)) return SUPERSEDED;
  for (const scope of target.supersedes && (await table.hasMarkers()) ? target.supersedes : []) {
    const marker = await findMarker(table, scope, state.staleSql);
    if (marker?.rows) throw hasOtherRows(target.table, marker);
  }
  const skipped = state.marker && skippedExport(target, file.digest, state.marker);
  if (skipped) {
    if (isAppend(target) && file.count > 0 && state.marker!.atMs < target.publication.atMs) {
      const warnings = await checkAppendedRows(each);
      if (warnings.length > 0) return { rows: 0, notes: warnings, warnings };
    }
    return skipped;
  }
  assertWritable(each);
  if (!state.existing && file.columns.length === 0)
    return { rows: 0, notes: [`${target.table} is not created, because no columns are known.`] };
  return undefined;
}

function assertWritable({ target, state: { log } }: TableExport): void {
  const reason = whyIncomplete(log, target);
  if (reason)
    refuse(
      `the table ${target.table} ${reason}, and this run has only the recent changes; submit the job again, which then reads all rows`,
    );
  if (!canKeepOrder(log, target)) throw outOfOrder(target);
}

/** Appended rows have no key, so one that was edited can't be told from one that is gone. @returns warnings */
async function checkAppendedRows({ table, target, file, state }: TableExport): Promise<string[]> {
  const assignments = await stageRows(table, { ...target, addsColumns: undefined }, file, state.existing);
  const hashes = await table.storeHashes(`select distinct ${stagedHashSql(table, assignments)} from ${table.stagedSql}`);
  const count = async (sql: string): Promise<number> => Number((await table.query(`select count(*) as n from ${sql}`))[0]!.n);
  const stored = storedHashSql(table, targetsOf(assignments));
  const left = await count(`(select distinct ${stored} as hash from ${table.sql} t where ${stored} in (select hash from ${hashes})) kept`);
  if (left === 0)
    refuse(
      `an earlier run has appended the same rows to ${target.table}, but all of them were changed or deleted since. To append them again, delete ${markerName(target.table, state.marker!)}, and submit the job again`,
    );
  const lost = (await count(hashes)) - left;
  const warning = `Nothing is appended, because an earlier run has added the same rows to ${target.table}, but ${lost} of them were changed or deleted since. To append them again, delete all of those rows and ${markerName(target.table, state.marker!)}, and submit the job again.`;
  return lost > 0 ? [warning] : [];
}
