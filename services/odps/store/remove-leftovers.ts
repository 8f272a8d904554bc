/** Garbage collection for ODPS's tables: deletes expired versions with their files, and uploaded files that never became part of a version. */

import { type SQL, sql } from 'drizzle-orm';
import { type Database, type Queryable, rows } from '../../base/database.ts';
import { storedPathsOf } from '../../base/deletion-vectors.ts';
import { ignoreCodes } from '../../base/errors.ts';
import { inBatches } from '../../base/in-batches.ts';
import { HOUR_MS } from '../../base/units.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { HAS_READER, noticeRemovals } from './readers.ts';
import { recordRowCounts } from './record-row-counts.ts';
import { TABLES_DIRECTORY } from './store-files.ts';
import { declareFormat } from './table-format.ts';
import { textRowsSql } from './text-list.ts';

/** A superseded version is readable for a day, and a query that starts just before then gets another hour to fetch its files. */
const PAST_VERSION_MS = 25 * HOUR_MS;
/** Longer than any query takes between storing a file and publishing it. */
const UNPUBLISHED_MS = 24 * HOUR_MS;
const FILES_AT_ONCE = 1_000;

export const IS_PINNED = sql`(exists (select from odps.pins where table_id = f.table_id and version = f.removed)
  or exists (select from odps.table_states s join odps.pins p using (table_id)
    where table_id = f.table_id and s.version = f.removed and s.change = 'compact' and p.version < f.removed))`;

type Files = Pick<PanguClient, 'glob' | 'unlink' | 'rm'>;

export async function removeLeftovers(db: Database, pangu: Files, nowMs: number): Promise<void> {
  await db.execute(sql`delete from odps.readers where expires_at < ${new Date(nowMs - HOUR_MS).toISOString()}`);
  await recordRowCounts(db, nowMs);
  await removeExpiredVersions(db, pangu, new Date(nowMs - PAST_VERSION_MS).toISOString());
  await db.execute(sql`delete from odps.pending_files where created_at < ${new Date(nowMs - UNPUBLISHED_MS).toISOString()}`);
  const found = await pangu.glob(`${TABLES_DIRECTORY}/**`);
  const old = found.filter(({ modifiedAtMs }) => modifiedAtMs < nowMs - UNPUBLISHED_MS).map(({ path }) => path);
  for await (const paths of inBatches(old, FILES_AT_ONCE)) await unlinkUnreferenced(db, pangu, paths);
  await db.execute(sql`delete from odps.former_names n where not exists (select from odps.tables where id = n.table_id)
    and not exists (select from odps.past_files where table_id = n.table_id)`);
  await removeDirectories(db, pangu, nowMs - UNPUBLISHED_MS);
}

async function removeExpiredVersions(db: Database, pangu: Files, until: string): Promise<void> {
  await db.transaction(async (tx) => {
    await declareFormat(tx);
    await tx.execute(
      sql`delete from odps.table_states s using (select table_id, max(version) as version from odps.table_states where at < ${until} group by table_id) kept
      where s.table_id = kept.table_id and s.version < kept.version
        and not exists (select from odps.pins where table_id = s.table_id and version < s.version)`,
    );
  });
  await noticeRemovals(db);
  for (;;) {
    const past = await rows<{ path: string }>(
      db,
      sql`select path from odps.past_files f where removed_at < ${until} and not ${IS_PINNED} and not ${HAS_READER} limit ${FILES_AT_ONCE}`,
    );
    if (past.length === 0) return;
    const paths = past.map(({ path }) => path);
    await db.execute(sql`delete from odps.past_files where path in (${textRowsSql(paths)})`);
    await unlinkUnreferenced(db, pangu, paths.flatMap(storedPathsOf));
  }
}

export const isReferencedSql = (path: SQL): SQL =>
  sql`(exists (select from odps.table_files f where f.path = ${path} or f.data_file = ${path})
    or exists (select from odps.past_files f where (f.path = ${path} or f.data_file = ${path}) and not is_released)
    or exists (select from odps.pending_files f where f.path = ${path} and not is_abandoned))`;

export async function unlinkUnreferenced(db: Queryable, pangu: Files, paths: readonly string[]): Promise<void> {
  const unused = await rows<{ path: string }>(
    db,
    sql`select distinct path from (${textRowsSql(paths)}) as found(path) where not ${isReferencedSql(sql`found.path`)}`,
  );
  // Ignore ENOENT, since another process may be deleting the same files.
  for (const { path } of unused) await pangu.unlink(path, { skipTrash: true }).catch(ignoreCodes('ENOENT'));
}

/** Removes the empty directories of dropped tables. */
async function removeDirectories(db: Database, pangu: Files, untilMs: number): Promise<void> {
  const found = await pangu.glob(`${TABLES_DIRECTORY}/*`, { directories: true });
  const ids = new Set((await rows<{ id: string }>(db, sql`select id from odps.tables`)).map(({ id }) => id));
  for (const { path, type, modifiedAtMs } of found)
    if (type === 'directory' && modifiedAtMs < untilMs && !ids.has(path.slice(path.lastIndexOf('/') + 1)))
      await pangu.rm(path, { skipTrash: true }).catch(ignoreCodes('ENOTEMPTY', 'ENOENT'));
}
