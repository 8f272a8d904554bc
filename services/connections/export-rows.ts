/**
 * The steps of an export that all databases share. The rows go to a temporary table whose types hold them exactly. There the server shows whether the
 * target's types and collations would change any of them. Only then does one transaction write them, with its marker.
 */
import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { quotedName } from '../base/sql-quote.ts';
import { ConnectionError } from './contract.ts';
import { findColumn } from './core/database-names.ts';
import { markerName, skippedExport } from './core/export-marker.ts';
import { type OutgoingColumn, outgoingColumn } from './core/outgoing-columns.ts';
import { refusedValueOf } from './core/refused-value.ts';
import type { DatabaseExport, ExportResult, Workspace } from './database-contract.ts';
import { findMarker, saveMarker } from './export-markers.ts';
import type { Assignment, ExportTable, TargetColumn } from './export-table.ts';

/** The rows in a local file, in the form that their database loads. */
interface RowsFile {
  path: string;
  columns: OutgoingColumn[];
  count: number;
  digest: string;
}

export async function exportRows(
  table: ExportTable,
  target: DatabaseExport,
  rows: string | undefined,
  workspace: Workspace,
): Promise<ExportResult> {
  const path = join(workspace.directory, `export-${randomUUID()}`);
  try {
    const content = rows === undefined ? { columns: [], count: 0, digest: '' } : await writeFile(table, target, rows, workspace, path);
    await table.lock();
    return await exportFile(table, target, { path, ...content });
  } catch (error) {
    throw refusedValueOf(error) ?? error;
  } finally {
    await Promise.allSettled([table.release(), rm(path, { force: true })]);
  }
}

async function writeFile(
  table: ExportTable,
  { append }: DatabaseExport,
  rows: string,
  { connection }: Workspace,
  path: string,
): Promise<Omit<RowsFile, 'path'>> {
  const described = (await connection.runAndReadAll(`describe from ${rows}`)).getRows();
  const columns = described.map(([name, type]) => outgoingColumn(table.kind, String(name), String(type)));
  const count = Number((await connection.runAndReadAll(table.fileSql(columns, rows, path))).value(0, 0));
  if (!append) return { columns, count, digest: '' };
  const texts = columns.toSorted((a, b) => (a.name < b.name ? -1 : 1)).map(({ textSql }) => textSql);
  const sum = await connection.runAndReadAll(`select sum(md5_number_lower(json_array(${texts.join(', ')})::varchar)) from ${rows}`);
  return { columns, count, digest: String(sum.value(0, 0) ?? 0) };
}

async function exportFile(table: ExportTable, target: DatabaseExport, file: RowsFile): Promise<ExportResult> {
  const existing = await table.describe();
  if (!existing && target.isIncremental) throw lacksOlderRows(target, 'does not exist');
  if (!existing && file.columns.length === 0) return { rows: 0, notes: [`${target.table} is not created, because no columns are known.`] };

  const { marker, staleSql, hasLostRows, isAltered } = await findMarker(table, existing?.id, target.scope);
  if (hasLostRows && target.isIncremental) throw lacksOlderRows(target, 'was emptied or created again');
  const skipped = marker && skippedExport(target, file.digest, marker);
  if (skipped) {
    const advice = `If it lacks the rows, delete ${markerName(target.table, marker)}, and run the job again.`;
    if (isAltered) skipped.notes.push(`${target.table} was altered or created again after that export. ${advice}`);
    return skipped;
  }

  const replaces = !target.key && !target.append;
  if (existing && replaces) await checkCascades(table, target);
  const assignments = file.columns.length === 0 ? [] : await stage(table, target, file, existing?.columns);
  const { id } = (await table.describe())!;
  await table.transact(async () => {
    if (replaces) await table.clear();
    if (file.count > 0) await table.write(assignments);
    const written = { ...target.publication, rows: file.count, digest: file.digest };
    // A replace removes the rows of all appends.
    await saveMarker(table, id, target.scope, written, replaces ? `${staleSql} or digest <> ''` : staleSql);
  });
  return { rows: file.count, notes: [] };
}

/** Loads the rows, creates the table or its new columns, and checks that they hold the rows unchanged. */
async function stage(
  table: ExportTable,
  target: DatabaseExport,
  { columns, path }: RowsFile,
  existing: TargetColumn[] | undefined,
): Promise<Assignment[]> {
  const key = (target.key ?? []).map((name) => findColumn(columns, name) ?? refuse(`the rows lack the key's column ${quotedName(name)}`));
  const added = existing ? columns.filter(({ name }) => !findColumn(existing, name)) : [];
  for (const column of added) {
    const lacks = `the table ${target.table} lacks the column ${quotedName(column.name)}`;
    if (key.includes(column)) refuse(`${lacks}, which is part of the key`);
    if (!target.addsColumns) refuse(`${lacks}; leave it out, or set "newColumns": "add"`);
  }
  await table.load(columns, path);
  if (!existing) await table.create(columns, key);
  if (added.length > 0) await table.addColumns(added);
  const { columns: stored } = (await table.describe())!;
  const assignments = columns.map((from) => ({ from, to: findColumn(stored, from.name)!, isKey: key.includes(from) }));
  await table.check(assignments);
  return assignments;
}

async function checkCascades(table: ExportTable, target: DatabaseExport): Promise<void> {
  const other = await table.cascadesTo();
  if (other)
    refuse(`replacing the rows of ${target.table} would delete or change rows of ${other} by a foreign key; merge with a "key" instead`);
}

const lacksOlderRows = ({ table }: DatabaseExport, problem: string): ConnectionError =>
  new ConnectionError('Refused', `the table ${table} ${problem}, and this run has only the recent changes; run the job with --fresh`);

function refuse(reason: string): never {
  throw new ConnectionError('Refused', reason);
}
