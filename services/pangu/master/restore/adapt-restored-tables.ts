/**
 * Adapts Pangu's tables, just loaded from a backup, to the chunks that `restoreChunks` writes. The tables still record the old cluster's writers and
 * chunk files, so this must run before any master starts. Running it twice has the same effect as once.
 * - Closed files are unchanged. Open files are closed at the last sync; a log ends with the last record in the backup.
 * - Hidden files (mode `w`, not yet at their path) are removed, because they were never visible.
 * - Old disks and pending work on them are forgotten, as is which generation of the database the disks, Nuwa and Temporal had seen (`parts`).
 * - Executed requests stay recorded, so that repeated work has the same result.
 */
import { type SQL, sql } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable, rows } from '../../../base/database.ts';
import { inBatches } from '../../../base/in-batches.ts';
import type { StoredChunk } from '../../client/chunk-object.ts';
import { FIRST_VERSION } from '../../core/random-format.ts';
import { discardChunks } from '../chunks/chunks.ts';
import { SKIP_QUOTA_LIMITS } from '../tree/quotas.ts';

const BATCH = 5_000;
/** Settings that belong to masters and running work of the old cluster. */
const OLD_CLUSTER_SETTINGS = ['control', 'lacking', 'repair-claim', 'deletion-holds'];

/** `chunks`: all chunks in the backup. Call it before `locateChunksToRestore`. */
export async function adaptRestoredPanguTables(db: Database, chunks: AsyncIterable<StoredChunk> | Iterable<StoredChunk>): Promise<void> {
  // For sealed chunks, the tables are already correct.
  for await (const batch of inBatches(chunks, BATCH)) {
    const logAndRandomChunks = batch.filter(({ kind }) => kind !== 'append');
    if (logAndRandomChunks.length > 0) await inTransaction(db, (tx) => recordEnds(tx, logAndRandomChunks));
  }
  await inTransaction(db, async (tx) => {
    // Acknowledged bytes count, even if they exceed a quota.
    await tx.execute(sql`select flag from ${SKIP_QUOTA_LIMITS}`);
    await removeUnfinished(tx);
    await tx.execute(
      sql`update pangu.chunks c set state = 'sealed' from pangu.inodes i where i.id = c.file and i.kind <> 'random' and c.state = 'open'`,
    );
    await tx.execute(sql`
      update pangu.chunks c set length = i.chunk_bytes, version = ${FIRST_VERSION}, stamp = 0
      from pangu.inodes i where i.id = c.file and i.kind = 'random'`);
    await tx.execute(sql`
      update pangu.inodes i set state = 'closed', writer = null, recovery_until = null, reserved = null,
        size = case when kind = 'random' then size else (select coalesce(sum(length), 0) from pangu.chunks c where c.file = i.id) end
      where type = 'file' and (state = 'open' or writer is not null or recovery_until is not null or reserved is not null)`);
    await tx.execute(
      sql`delete from pangu.settings where name in (select jsonb_array_elements_text(${JSON.stringify(OLD_CLUSTER_SETTINGS)}::jsonb))`,
    );
    await tx.execute(sql`delete from pangu.parts where name <> 'database'`);
    for (const table of ['garbage', 'copies', 'nodes', 'ticket_keys'])
      await tx.execute(sql`delete from ${sql.identifier('pangu')}.${sql.identifier(table)}`);
  });
}

/** Masters learn the length of a log or random-access file with a delay, so take it from the backup. */
async function recordEnds(tx: Queryable, chunks: readonly StoredChunk[]): Promise<void> {
  const ends = sql`jsonb_to_recordset(${JSON.stringify(chunks)}::jsonb) as s (chunk text, kind text, length bigint)`;
  await tx.execute(sql`
    update pangu.chunks c set length = s.length from ${ends} where c.id = s.chunk and s.kind = 'log' and c.state = 'open' and s.length > c.length`);
  await tx.execute(sql`select flag from ${SKIP_QUOTA_LIMITS}`);
  await tx.execute(sql`
    update pangu.inodes i set size = greatest(i.size, ends."end")
    from (
      select c.file, max(c."offset" + s.length) as "end" from ${ends} join pangu.chunks c on c.id = s.chunk
      where s.kind = 'random' and s.length > 0 group by c.file
    ) ends where i.id = ends.file and i.state = 'open'`);
}

/** Removes hidden files, allocated chunks without data, and chunks after a gap in an open file. None of this was acknowledged. */
async function removeUnfinished(tx: Queryable): Promise<void> {
  await tx.execute(sql`
    update pangu.inodes set parent = null, target = null, deleted_at = to_timestamp(0), epoch = epoch + 1 where target is not null`);
  const idsOf = async (which: SQL): Promise<string[]> => (await rows<{ id: string }>(tx, which)).map(({ id }) => id);
  await discardChunks(tx, await idsOf(sql`select id from pangu.chunks where length = 0`));
  const behindGaps = sql`
    select id from (
      select id, bool_and(follows) over (partition by file order by "offset") as follows
      from (
        select c.id, c.file, c."offset", c."offset" = sum(c.length) over (partition by c.file order by c."offset") - c.length as follows
        from pangu.chunks c join pangu.inodes i on i.id = c.file where i.kind = 'append' and i.state = 'open'
      ) chunk
    ) chunk where not follows`;
  await discardChunks(tx, await idsOf(behindGaps));
}
