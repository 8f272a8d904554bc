/** Reads what `checkExpected` and `applyChange` need to know of a change's table. */

import { sql } from 'drizzle-orm';
import { combinedSelect, mapTogether } from '../../base/combined.ts';
import type { Database, Queryable } from '../../base/database.ts';
import { LineageError } from '../../lineage/contract.ts';
import { SqlError } from '../contract.ts';
import type { Mismatch, TargetTable } from '../core/check-expected.ts';
import type { TableFile, TableRow } from '../core/stored-table.ts';
import type { TableChange } from '../core/table-change.ts';
import { readCopyEtag } from '../store/copy-states.ts';
import { currentPaths, readDefinition, readTables } from '../store/read-tables.ts';
import { readRelationEtag } from '../store/relation-rows.ts';
import { TAGS_SQL } from '../store/same-rows.ts';
import { readPrograms } from '../store/table-programs.ts';
import { pathsHashOf } from './manifest.ts';

/** Locks the table. It has only the files that the change may remove, without their statistics, so that the cost follows the change. */
export async function lockTarget(tx: Queryable, change: TableChange): Promise<TargetTable | undefined> {
  const row = await readDefinition(tx, change.table, { lock: true });
  return row && { ...row, ...(await readFacts(tx, row, change)), files: await readRemovableFiles(tx, change) };
}

/** The table of each change, with all its files, in one snapshot. */
export function readTargets(db: Database, changes: readonly TableChange[]): Promise<(TargetTable | undefined)[]> {
  async function read(tx: Queryable, change: TableChange): Promise<TargetTable | undefined> {
    const row = await readDefinition(tx, change.table);
    const [table] = row ? await readTables(tx, [row.name]) : [];
    return row && { ...row, ...(await readFacts(tx, row, change)), files: table!.files };
  }
  return db.transaction((tx) => mapTogether(changes, (change) => read(tx, change)), { isolationLevel: 'repeatable read' });
}

export const mismatchError = ({ code, reason }: Mismatch): Error =>
  code === 'ReadChanged' ? new LineageError(code, reason) : new SqlError(code, reason);

const changesAfter = combinedSelect<{ id: string; version: number }, { change: string }>(
  'id uuid, version bigint',
  sql`select change from odps.table_states where table_id = given.id and version > given.version`,
);

async function readFacts(db: Queryable, { id, name }: TableRow, { expects }: TableChange): Promise<Partial<TargetTable>> {
  if (expects.kind !== 'load') return { etag: await (expects.kind === 'copy' ? readCopyEtag : readRelationEtag)(db, name) };
  const hasProgram = (await readPrograms(db, name)) !== undefined;
  const { rows } = expects;
  if (rows === 'unknown' || !rows?.base) return { hasProgram };
  const since = await changesAfter(db, { id, version: rows.base.version });
  const pathsHash = rows.pathsHash && pathsHashOf(await currentPaths(db, name));
  return { hasProgram, changesSince: since.map(({ change }) => change), pathsHash };
}

const FILES_SQL = sql`select path, bytes as size, rows, partition, ${TAGS_SQL} as ranges from odps.table_files where "table" = given.name`;

const filesAt = combinedSelect<{ name: string; paths: string[] }, TableFile>(
  'name text, paths text[]',
  sql`${FILES_SQL} and path = any(given.paths)`,
);

const filesOfScope = combinedSelect<{ name: string; partitions: string[][] | undefined; needs_batch: boolean }, TableFile>(
  'name text, partitions jsonb, needs_batch boolean',
  sql`${FILES_SQL} and (given.partitions is null or partition in (select jsonb_array_elements(given.partitions)))
    and (not given.needs_batch or ranges ? 'batch')`,
);

async function readRemovableFiles(db: Queryable, { table: name, remove: { paths, scope } }: TableChange): Promise<TableFile[]> {
  const named = paths.length > 0 ? await filesAt(db, { name, paths }) : [];
  if (!scope) return named;
  const partitions = scope.kind === 'partitions' ? scope.partitions : undefined;
  const inScope = await filesOfScope(db, { name, partitions, needs_batch: scope.kind === 'batches' });
  return [...new Map([...named, ...inScope].map((file) => [file.path, file])).values()];
}
