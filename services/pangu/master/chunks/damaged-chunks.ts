import { type SQL, sql } from 'drizzle-orm';
import { type Database, inTransaction } from '../../../base/database.ts';

/**
 * SQL condition: all replicas of the chunk were found damaged, according to its last entry in the ledger (the log of replica losses and repairs). The
 * rows of such a chunk are kept: a disk may be repaired, or part of the data may still be readable.
 */
export function isDamaged(chunk: SQL): SQL {
  return sql`coalesce((
    select l.kind = 'chunkDamaged' from pangu.ledger l
    where l.chunk = ${chunk} and l.kind in ('chunkDamaged', 'chunkAvailable') order by l.id desc limit 1
  ), false)`;
}

/** Records in the ledger that all replicas are damaged: only once, however often the damage is found. */
export async function recordChunkDamaged(db: Database, chunk: string, length: number): Promise<void> {
  await insertUnderLock(
    db,
    chunk,
    sql`
    insert into pangu.ledger (kind, chunk, bytes, cause)
    select 'chunkDamaged', ${chunk}, ${length}, 'all of its replicas are damaged' where not ${isDamaged(sql`${chunk}`)}`,
  );
}

export async function recordChunkAvailable(db: Database, chunk: string): Promise<void> {
  await insertUnderLock(
    db,
    chunk,
    sql`
    insert into pangu.ledger (kind, chunk, cause)
    select 'chunkAvailable', ${chunk}, 'a valid replica was found' where ${isDamaged(sql`${chunk}`)}`,
  );
}

/** Adds a ledger entry under the chunk's lock: if several readers find the same damage at once, the second must see the entry of the first. */
async function insertUnderLock(db: Database, chunk: string, entry: SQL): Promise<void> {
  await inTransaction(db, async (tx) => {
    await tx.execute(sql`select id from pangu.chunks where id = ${chunk} for update`);
    await tx.execute(entry);
  });
}
