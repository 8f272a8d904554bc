import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import { needsRewrite } from '../core/deleted-share.ts';
import { planCompaction, SMALL_BYTES_MAX, STATEMENTS_MIN } from '../core/plan-compaction.ts';
import type { TableFile } from '../core/stored-table.ts';
import { isHeld } from '../store/pending-files.ts';
import { filesOfTrials } from '../store/read-trial-table.ts';

/** Creates a function that lists the tables with files to compact. It reads a table's files again only after the table has changed. */
export function createDueTables(db: Queryable): () => Promise<string[]> {
  let compactVersions = new Map<string, number>();
  return async () => {
    const tables = await rows<{ id: string; name: string; version: number }>(
      db,
      sql`select id, name, version from odps.tables where query is null`,
    );
    const [due, versions]: [string[], typeof compactVersions] = [[], new Map()];
    for (const { id, name, version } of tables) {
      if (compactVersions.get(id) === version || !(await hasWork(db, name))) versions.set(id, version);
      else if (!(await isHeld(db, id)) && (await hasWork(db, name, await filesOfTrials(db, name)))) due.push(name);
    }
    compactVersions = versions;
    return due;
  };
}

async function hasWork(db: Queryable, name: string, spared: readonly string[] = []): Promise<boolean> {
  const isFree = ({ path }: { path: string }): boolean => !spared.includes(path);
  const vectors = await rows<TableFile>(db, sql`select path, rows from odps.table_files where "table" = ${name} and data_file is not null`);
  return vectors.filter(isFree).some(needsRewrite) || planCompaction((await crowdedFiles(db, name)).filter(isFree)).length > 0;
}

/** The small files of the partitions that have many. */
const crowdedFiles = (db: Queryable, name: string): Promise<Pick<TableFile, 'path' | 'size' | 'partition' | 'ranges'>[]> =>
  rows(
    db,
    sql`select path, size, partition, jsonb_build_object('writer', ranges -> 'writer') as ranges from (
        select path, bytes as size, partition, ranges, count(*) over (partition by partition) from odps.table_files where "table" = ${name} and bytes < ${SMALL_BYTES_MAX}
        and ranges #>> '{batch,nulls}' is distinct from '0'
      ) small where count >= ${STATEMENTS_MIN}`,
  );
