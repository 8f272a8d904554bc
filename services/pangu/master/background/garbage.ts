/**
 * Garbage collection: frees the space of removed files. Each step leaves the tables consistent:
 * 0. Open chunks of removed logs are sealed (removed-logs.ts).
 * 1. For inodes removed longer ago than the grace time: a directory's children become removed inodes themselves; a file's replicas become rows of
 *    `garbage`, and its own rows are deleted.
 * 2. For rows of `garbage` whose chunk server is up, except spares (dropped replicas that may still be needed, spares.ts): the server deletes the
 *    chunks, then the rows are deleted. This is suspended during a backup (hold-deletions.ts).
 * 3. Replica copies that did not complete in time become rows of `garbage`.
 * 4. Expired request ids are deleted.
 *
 * Every master runs this loop. It skips rows that another is handling, and deleting a chunk twice does no harm.
 */
import { sql } from 'drizzle-orm';
import { systemClock } from '../../../base/clock.ts';
import { type Database, inTransaction, isDatabaseUnavailable, type Queryable, rows } from '../../../base/database.ts';
import { messageOf } from '../../../base/errors.ts';
import { type Loop, startLoop } from '../../../base/loop.ts';
import { DELETE_MAX } from '../../chunk-contract.ts';
import { discardExpiredCopies } from '../chunks/chunks.ts';
import { deleteChunksOn } from '../chunks/delete-chunks.ts';
import { unlessDeletionsHeld } from '../chunks/hold-deletions.ts';
import type { MasterContext } from '../context.ts';
import { sealRemovedLogs } from '../logs/removed-logs.ts';
import { checkSpares, type SpareRecheckTimes } from './spares.ts';

export interface GarbageOptions {
  /** How long clients that have a removed file open can still read it. @default 30_000 */
  graceMs?: number;
  /** Pause when there was nothing left to do. @default 2_000 */
  pauseMs?: number;
}

/** Rows per transaction, which takes some tens of milliseconds. */
const BATCH = 1_000;
const DELETE_TIMEOUT_MS = 30_000;
/** Backoff: after this many idle rounds, the pause grows by this factor. */
const IDLE = { afterRounds: 25, factor: 4 };

export function startGarbageLoop(context: MasterContext, { graceMs = 30_000, pauseMs = 2_000 }: GarbageOptions = {}): Loop {
  const undecided: SpareRecheckTimes = new Map();
  let emptyRounds = 0;
  const round = async (): Promise<number> => {
    emptyRounds = (await collectOnce(context, graceMs, undecided)) ? 0 : emptyRounds + 1;
    return emptyRounds === 0 ? 0 : pauseMs * (emptyRounds < IDLE.afterRounds ? 1 : IDLE.factor);
  };
  const timing = { intervalMs: pauseMs, firstMs: 0, clock: systemClock };
  return startLoop({ name: 'garbage', ...timing, log: context.log, isTransient: isDatabaseUnavailable, round });
}

/** Runs one round; returns true if there may be more to do at once. */
export async function collectOnce(context: MasterContext, graceMs: number, undecided: SpareRecheckTimes = new Map()): Promise<boolean> {
  await sealRemovedLogs(context);
  const collected = await collectInodes(context.db, graceMs);
  const moreSpares = await checkSpares(context, undecided);
  const deleted = (await unlessDeletionsHeld(context.db, () => deleteChunks(context))) ?? false;
  await discardExpiredCopies(context.db);
  await context.db.execute(sql`delete from pangu.requests where keep_until < now()`);
  return collected || moreSpares || deleted;
}

async function collectInodes(db: Database, graceMs: number): Promise<boolean> {
  return inTransaction(db, async (tx) => {
    const removed = await rows<{ id: string; type: string }>(
      tx,
      sql`
        select id, type from pangu.inodes where deleted_at < now() - make_interval(secs => ${graceMs / 1000})
        order by deleted_at limit ${BATCH} for update skip locked`,
    );
    const idsOf = (type: string): string[] => removed.filter((inode) => inode.type === type).map(({ id }) => id);
    await collectFiles(tx, idsOf('file'));
    await collectDirectories(tx, idsOf('directory'));
    return removed.length > 0;
  });
}

async function collectFiles(tx: Queryable, files: readonly string[]): Promise<void> {
  if (files.length === 0) return;
  const ids = sql`(select jsonb_array_elements_text(${JSON.stringify(files)}::jsonb))`;
  await tx.execute(sql`
    with gone as (
      delete from pangu.replicas where chunk in (select id from pangu.chunks where file in ${ids}) returning chunk, node
    )
    insert into pangu.garbage (chunk, node) select chunk, node from gone on conflict do nothing`);
  await tx.execute(sql`delete from pangu.chunks where file in ${ids}`);
  await tx.execute(sql`delete from pangu.inodes where id in ${ids}`);
}

async function collectDirectories(tx: Queryable, directories: readonly string[]): Promise<void> {
  if (directories.length === 0) return;
  const ids = sql`(select jsonb_array_elements_text(${JSON.stringify(directories)}::jsonb))`;
  // The children get no grace time of their own, because they had it together with the directory.
  const children = await rows(
    tx,
    sql`
      update pangu.inodes set parent = null, deleted_at = to_timestamp(0)
      where id in (select id from pangu.inodes where parent in ${ids} limit ${BATCH} for update skip locked) returning id`,
  );
  if (children.length < BATCH) {
    await tx.execute(sql`
      delete from pangu.inodes i where i.id in ${ids} and not exists (select 1 from pangu.inodes child where child.parent = i.id)`);
  }
}

async function deleteChunks(context: MasterContext): Promise<boolean> {
  const { db, chunkServers, log } = context;
  const outcomes = await Promise.all(
    chunkServers.list().map(async ({ id: node, address }) => {
      const garbage = await rows<{ chunk: string }>(
        db,
        sql`select chunk from pangu.garbage where node = ${node} and not spare limit ${DELETE_MAX}`,
      );
      if (garbage.length === 0) return false;
      const chunks = garbage.map(({ chunk }) => chunk);
      try {
        await deleteChunksOn(context, { node, address }, chunks, DELETE_TIMEOUT_MS);
      } catch (error) {
        log.warn({ node, error: messageOf(error) }, 'garbage.delete.failed');
        return false;
      }
      await db.execute(sql`
        delete from pangu.garbage where node = ${node} and chunk in (select jsonb_array_elements_text(${JSON.stringify(chunks)}::jsonb))`);
      log.debug({ node, chunks: chunks.length }, 'garbage.deleted');
      return chunks.length === DELETE_MAX;
    }),
  );
  return outcomes.includes(true);
}
