import { setTimeout as delay } from 'node:timers/promises';
import { sql } from 'drizzle-orm';
import { inTransaction, type Queryable, rows } from '../../../base/database.ts';
import { hasCode, messageOf } from '../../../base/errors.ts';
import { quantity } from '../../../base/units.ts';
import { PanguError } from '../../contract.ts';
import type { LedgerKind } from '../../core/ledger.ts';
import { RANDOM_VERSION_MAX } from '../../random-chunk-contract.ts';
import { RANDOM_PLACE_MS, type RandomPlace } from '../../random-contract.ts';
import { discardReplicas, NODES, toReplica } from '../chunks/chunks.ts';
import { deleteChunksOn } from '../chunks/delete-chunks.ts';
import { deletionHolds } from '../chunks/hold-deletions.ts';
import type { MasterContext } from '../context.ts';
import { assertEpoch } from '../files/lease.ts';

/**
 * Manages which replicas of a `random` file's chunk are valid.
 *
 * A write is acknowledged when all replicas in the rows have it. So each of them has all acknowledged writes, and any single one is enough. A
 * replica that missed a write must never be read again. So before the writer continues without it:
 *
 *   0. a replica that stays must answer. Otherwise a good one could be given up for one that never comes back
 *   1. one transaction increases the chunk's version and deletes the row of that replica. Rows only name replicas with the current version
 *   2. the other replicas get the new version, and refuse requests with an older one, such as delayed writes
 *   3. the dropped replica is deleted from its disk, so that clients with a cached location cannot read it. If its server does not answer, this
 *      waits until no cached location is valid any more: readers ask a master again after `RANDOM_PLACE_MS`. While a backup holds deletions, the
 *      replica stays on disk with the highest possible version, so that it refuses all readers except the backup
 *
 * A remaining replica may not get the new version, because this master fails or its server is down. It still has all acknowledged writes, because
 * there were none with the new version yet. It refuses requests with the new version until a master sends it that version: for the next writer,
 * for a copy, or after a reader's report.
 */
export interface RandomRow {
  chunk: string;
  file: string;
  index: number;
  /** 0 until the chunk exists on its servers; then the normal chunk size, or less if it must still be cut. */
  length: number;
  version: number;
  wanted: number;
  minReplicas: number;
  chunkBytes: number;
  epoch: number;
  open: boolean;
  nodes: string[];
}

/** Columns for chunk `c` of file `i`. */
export const RANDOM_COLUMNS = sql`
  c.id as chunk, c.file, c.index, c.length, c.version, i.replicas as wanted, i.min_replicas as "minReplicas", i.chunk_bytes as "chunkBytes", i.epoch,
  i.state = 'open' as open, ${NODES} as nodes`;

const TELL_TIMEOUT_MS = 3_000;
const RETIRE_TIMEOUT_MS = 1_000;
/** Safety margin, because the clocks of readers may run slightly slower than ours. */
const WAIT_SHARE = 1.25;

export interface BumpWish {
  chunk: string;
  /** The version known to the caller. If it has changed, nothing is done. */
  version: number;
  survivors: readonly string[];
  epoch?: number;
  leastReplicas?: number;
  /** Entry for the ledger. @default a writer continued without the others */
  why?: { kind: LedgerKind; cause: string };
}

const MISSED = { kind: 'replicaMissed', cause: 'it missed a write or a change of the version' } as const;

export async function findRandomChunk(db: Queryable, chunk: string): Promise<RandomRow | undefined> {
  const [row] = await rows<RandomRow>(
    db,
    sql`select ${RANDOM_COLUMNS} from pangu.chunks c join pangu.inodes i on i.id = c.file where c.id = ${chunk} and i.kind = 'random'`,
  );
  return row;
}

export function placeOf(context: MasterContext, { chunk, index, version, wanted, nodes }: RandomRow): RandomPlace {
  return { chunk, index, version, wanted, replicas: [...nodes].sort().map((node) => toReplica(context, node)) };
}

/**
 * `epoch`: that of the writer that asks; undefined if a master has ensured that nobody writes. Replicas that cannot get the new version are
 * dropped too.
 * Errors: ENOENT, ESTALE, EIO (fewer than `minReplicas` are left, or none of them answers; some may have been dropped because they did not get
 * the version).
 */
export async function keepReplicas(context: MasterContext, wish: BumpWish): Promise<RandomRow> {
  await assertSurvivorAnswers(context, wish);
  let { version, survivors } = wish;
  for (;;) {
    const { row, dropped } = await inTransaction(context.db, (tx) => bump(tx, { ...wish, version, survivors }));
    const [failed] = await Promise.all([tellVersion(context, row), retire(context, row.chunk, dropped)]);
    context.log.info({ chunk: row.chunk, version: row.version, nodes: row.nodes, dropped, untold: failed }, 'random.version');
    if (failed.length === 0) return row;
    ({ version } = row);
    survivors = row.nodes.filter((node) => !failed.includes(node));
  }
}

async function assertSurvivorAnswers(context: MasterContext, { chunk, version, survivors }: BumpWish): Promise<void> {
  const row = await findRandomChunk(context.db, chunk);
  const staying = row?.nodes.filter((node) => survivors.includes(node)) ?? [];
  // Nothing would be dropped, or `bump` refuses.
  if (row?.version !== version || staying.length === row.nodes.length || staying.length === 0) return;
  const answers = staying.map(async (node) => (await askVersion(context, node, row)) ?? Promise.reject());
  await Promise.any(answers).catch(() => {
    const details = { chunk, file: row.file };
    throw new PanguError('EIO', `the replicas of chunk ${chunk} that would be left do not answer: ${staying.join(', ')}`, { details });
  });
}

async function bump(tx: Queryable, wish: BumpWish): Promise<{ row: RandomRow; dropped: string[] }> {
  await tx.execute(sql`select i.id from pangu.inodes i join pangu.chunks c on c.file = i.id where c.id = ${wish.chunk} for share of i`);
  await tx.execute(sql`select id from pangu.chunks where id = ${wish.chunk} for update`);
  const row = await findRandomChunk(tx, wish.chunk);
  if (!row) throw new PanguError('ENOENT', 'the chunk was removed');
  assertEpoch(row, wish.epoch);
  if (row.version !== wish.version) {
    // Somebody has changed the version since, possibly an earlier attempt of this call. Complete its remaining work before returning.
    const garbage = await rows<{ node: string }>(tx, sql`select node from pangu.garbage where chunk = ${row.chunk}`);
    return { row, dropped: garbage.map(({ node }) => node) };
  }
  const survivors = row.nodes.filter((node) => wish.survivors.includes(node));
  const least = Math.max(1, wish.leastReplicas ?? row.minReplicas);
  if (survivors.length < least)
    throw new PanguError('EIO', `chunk ${row.chunk} has only ${quantity(survivors.length, 'replica')} left, and needs at least ${least}`, {
      details: { chunk: row.chunk, file: row.file },
    });
  const dropped = row.nodes.filter((node) => !survivors.includes(node));
  await tx.execute(sql`update pangu.chunks set version = version + 1 where id = ${row.chunk}`);
  await discardReplicas(
    tx,
    dropped.map((node) => ({ chunk: row.chunk, node })),
    wish.why ?? MISSED,
  );
  return { row: { ...row, version: row.version + 1, nodes: survivors }, dropped };
}

/** Drops a damaged replica if another one is valid. @returns false if the chunk does not belong to a `random` file */
export async function dropRandomReplica(context: MasterContext, chunk: string, node: string, cause: string): Promise<boolean> {
  const row = await findRandomChunk(context.db, chunk);
  if (!row) return false;
  const survivors = row.nodes.filter((other) => other !== node);
  if (survivors.length < row.nodes.length)
    await keepReplicas(context, { chunk, version: row.version, survivors, leastReplicas: 1, why: { kind: 'replicaBad', cause } });
  return true;
}

/** @returns the nodes that did not get the version */
export async function tellVersion(
  context: MasterContext,
  { chunk, version, nodes }: Pick<RandomRow, 'chunk' | 'version' | 'nodes'>,
): Promise<string[]> {
  const told = await Promise.all(nodes.map((node) => askVersion(context, node, { chunk, version })));
  return nodes.filter((_, i) => told[i] === undefined);
}

/** Sends the version to a replica, which then refuses older ones, and returns its state; undefined if it does not answer. */
export async function askVersion(
  { chunkServers, chunkServerAt, log }: MasterContext,
  node: string,
  { chunk, version }: { chunk: string; version: number },
): Promise<{ node: string; end: number; digest: number } | undefined> {
  const server = chunkServers.get(node);
  if (!server) return undefined;
  try {
    return { node, ...(await chunkServerAt(server.address).randomSetVersion({ node, chunk, version }, { timeoutMs: TELL_TIMEOUT_MS })) };
  } catch (error) {
    log.warn({ chunk, node, version, error: messageOf(error) }, 'random.version.untold');
    return undefined;
  }
}

/**
 * When this returns, nobody reads these replicas any more. Their rows are already deleted, so a backup that starts its hold later does not need
 * them.
 */
export async function retire(context: MasterContext, chunk: string, nodes: readonly string[]): Promise<void> {
  if (nodes.length === 0) return;
  const { db, chunkServers, chunkServerAt } = context;
  const sinceMs = performance.now();
  const isHeld = (await deletionHolds(db)).length > 0;
  const away = nodes.some((node) => !chunkServers.get(node)) ? await longMissed(db) : [];
  const retired = await Promise.all(
    nodes.map(async (node) => {
      const server = chunkServers.get(node);
      if (!server) return away.includes(node);
      const retiring = isHeld
        ? chunkServerAt(server.address).randomSetVersion({ node, chunk, version: RANDOM_VERSION_MAX }, { timeoutMs: RETIRE_TIMEOUT_MS })
        : deleteChunksOn(context, { node, address: server.address }, [chunk], RETIRE_TIMEOUT_MS);
      return retiring.then(
        () => true,
        (error) => hasCode(error, 'WrongNode', 'NoChunk'),
      );
    }),
  );
  if (retired.includes(false)) await placesForgotten(performance.now() - sinceMs);
}

/** Servers that went missing before any cached location that is still valid was returned: nobody reads there. */
async function longMissed(db: Queryable): Promise<string[]> {
  const missed = await rows<{ id: string }>(
    db,
    sql`select id from pangu.nodes where gone_at < now() - make_interval(secs => ${(2 * RANDOM_PLACE_MS * WAIT_SHARE) / 1_000})`,
  );
  return missed.map(({ id }) => id);
}

/** Waits until locations that were cached at that time have expired. */
export async function placesForgotten(sinceMs = 0): Promise<void> {
  const waitMs = RANDOM_PLACE_MS * WAIT_SHARE - sinceMs;
  if (waitMs > 0) await delay(waitMs);
}
