/** The hashes of the programs that are known to give a table its present columns (loads/follow-program.ts). */

import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';

/**
 * Undefined unless a job has created the table without partitions, and only jobs have changed its columns. Every release records an `alter table` in
 * `past_columns`, so this also holds during an upgrade.
 */
export async function readPrograms(db: Queryable, name: string): Promise<string[] | undefined> {
  const [found] = await rows<{ programs: string[] | null }>(
    db,
    sql`select programs from odps.tables where name = ${name} and partitioned_by = '[]'
      and not exists (select from jsonb_array_elements(past_columns) past where not past ? 'isByJob')`,
  );
  return found?.programs ?? undefined;
}

/** Unlike `readPrograms`, it also holds for a table that has partitions or was altered. */
export async function isMadeByJob(db: Queryable, name: string): Promise<boolean> {
  return (await rows(db, sql`select from odps.tables where name = ${name} and programs is not null`)).length > 0;
}

export async function setPrograms(tx: Queryable, name: string, programs: readonly string[]): Promise<void> {
  await tx.execute(sql`update odps.tables set programs = ${JSON.stringify(programs)}::jsonb where name = ${name}`);
}

/** Adds a program that gives exactly this version of the table. That is true whether or not its run publishes, so it needs no transaction. */
export async function addProgram(db: Queryable, name: string, version: number, hash: string): Promise<void> {
  await db.execute(
    sql`update odps.tables set programs = programs || to_jsonb(${hash}::text)
      where name = ${name} and version = ${version} and not programs ? ${hash}`,
  );
}
