/**
 * Adds or replaces a replica of a random-access file's chunk. Unlike a sealed chunk (copy-replica.ts), the chunk may be written during the copy, so:
 * 1. Begin: a row in `copies` reserves the target node. The target fetches the current content with version 0, which clients never use.
 * 2. Commit: the target fetches the changes since then, and must have the same digest as a valid replica. Then, in one transaction and only if
 *    neither the chunk's version nor its writer (`epoch`) has changed, the version increases and the new replica becomes valid. The same transaction
 *    adds to the ledger, the history of replica losses and repairs. No write may happen during this step: an open file's writer requests the commit
 *    itself and suspends its writes; for a closed file, the transaction detects whether it was opened.
 */
import { sql } from 'drizzle-orm';
import { inTransaction, rows } from '../../../base/database.ts';
import { ignoreCodes, messageOf } from '../../../base/errors.ts';
import { quantity } from '../../../base/units.ts';
import { placeReplicas } from '../../core/placement.ts';
import { type ReplicaState, repairSources } from '../../core/random-replicas.ts';
import type { CopyOutcome } from '../../master-contract.ts';
import { cancelCopy, discardReplicas } from '../chunks/chunks.ts';
import { noteInLedger } from '../chunks/ledger.ts';
import type { MasterContext } from '../context.ts';
import { stillDeadNodes } from '../replicas/dead-nodes.ts';
import { alignReplicas, keepOnlyReplicas } from './random-replicas.ts';
import { findRandomAccessChunk, type RandomChunkRow } from './random-rows.ts';
import { probeReplicas, pullReplica, setReplicaVersions } from './replica-calls.ts';
import { retireReplicas } from './retire.ts';

/** TTL of a row in `copies`, which expires if the writer or the master fails. Until then, the target's file is not treated as garbage. */
const COPY_MS = 30_000;

/** `row`: the chunk after its existing replicas were brought up to date. */
type BeginOutcome = { outcome: 'begun'; node: string; row: RandomChunkRow } | CopyOutcome;

/** Step 1. Answers `gone` if no copy is needed, as when the chunk has its `wanted` number of replicas. A move away `from` a node copies anyway. */
export async function beginRandomCopy(
  context: MasterContext,
  row: RandomChunkRow,
  { from, to }: { from?: string; to?: string } = {},
): Promise<BeginOutcome> {
  if (row.length === 0) return { outcome: 'gone' };
  if (from === undefined ? (await liveNodes(context, row)).length >= row.wanted : !row.nodes.includes(from)) return { outcome: 'gone' };
  const target = await reserveTarget(context, row, from, to);
  if (typeof target !== 'string') return target;
  // A replica with an outdated version refuses reads, so first bring the reachable replicas up to date.
  const aligned = await alignReplicas(context, row.chunk, row.stamp);
  const sources = aligned.current.map(({ node }) => node);
  const pulled = await whileRenewing(context, row.chunk, target, () => pullReplica(context, aligned.row, { node: target }, sources));
  if (!('failure' in pulled)) return { outcome: 'begun', node: target, row: aligned.row };
  await inTransaction(context.db, (tx) => cancelCopy(tx, row.chunk, target));
  return { outcome: 'failed', reason: pulled.failure };
}

/** Step 2. @returns the updated row; undefined if the chunk changed meanwhile, and the copy is discarded */
export async function commitRandomCopy(
  context: MasterContext,
  row: RandomChunkRow,
  target: string,
  { epoch, from }: { epoch: number; from?: string },
): Promise<RandomChunkRow | undefined> {
  const { states } = await probeReplicas(context, row);
  const sources = repairSources(states, row).filter(({ version }) => version === row.version);
  const committedRow = await whileRenewing(context, row.chunk, target, () => tryToCommit(context, row, target, { epoch, from, sources }));
  if (!committedRow) {
    await inTransaction(context.db, (tx) => cancelCopy(tx, row.chunk, target));
    return undefined;
  }
  const current = [...sources.filter(({ node }) => node !== from), { node: target }];
  await Promise.all([
    setReplicaVersions(context, committedRow, current),
    from === undefined ? undefined : retireReplicas(context, row.chunk, [from]),
  ]);
  context.log.info({ chunk: row.chunk, node: target, from, version: committedRow.version }, 'random.replica.made');
  // Drop replicas on dead nodes here: nothing else removes the rows of an open file, so such a node could never be drained.
  const survivors = await liveNodes(context, committedRow);
  if (survivors.length === committedRow.nodes.length || survivors.length < committedRow.wanted) return committedRow;
  const why = { kind: 'replicaLeft', cause: 'its node is dead, and it was replaced' } as const;
  const request = { chunk: committedRow.chunk, version: committedRow.version, survivors, epoch, leastReplicas: committedRow.wanted, why };
  return (await keepOnlyReplicas(context, request).catch(ignoreCodes('EIO')))?.row ?? committedRow;
}

/** The nodes of the chunk's replicas, without dead ones. */
async function liveNodes(context: MasterContext, { nodes }: RandomChunkRow): Promise<string[]> {
  const dead = await stillDeadNodes(context);
  return nodes.filter((node) => !dead.includes(node));
}

async function tryToCommit(
  context: MasterContext,
  row: RandomChunkRow,
  target: string,
  { epoch, from, sources }: { epoch: number; from?: string; sources: readonly ReplicaState[] },
): Promise<RandomChunkRow | undefined> {
  const pulled = await pullReplica(
    context,
    row,
    { node: target },
    sources.map(({ node }) => node),
  );
  if ('failure' in pulled || pulled.digest !== sources.find(({ node }) => node === pulled.source)?.digest) return undefined;
  return inTransaction(context.db, async (tx) => {
    await tx.execute(sql`select id from pangu.inodes where id = ${row.file} for share`);
    await tx.execute(sql`select id from pangu.chunks where id = ${row.chunk} for update`);
    const now = await findRandomAccessChunk(tx, row.chunk);
    const reservations = await rows(tx, sql`select 1 from pangu.copies where chunk = ${row.chunk} and node = ${target} for update`);
    if (!now || now.version !== row.version || now.epoch !== epoch || now.open !== row.open || reservations.length === 0) return undefined;
    if (from !== undefined && !now.nodes.includes(from)) return undefined;
    await tx.execute(sql`delete from pangu.copies where chunk = ${row.chunk}`);
    await tx.execute(sql`update pangu.chunks set version = version + 1 where id = ${row.chunk}`);
    await tx.execute(sql`insert into pangu.replicas (chunk, node) values (${row.chunk}, ${target})`);
    if (from !== undefined) await discardReplicas(tx, [{ chunk: row.chunk, node: from }]);
    const cause = from === undefined ? '' : `moved from ${from}`;
    await noteInLedger(tx, [
      { kind: from === undefined ? 'replicaMade' : 'replicaMoved', chunk: row.chunk, node: target, bytes: row.length, cause },
    ]);
    return findRandomAccessChunk(tx, row.chunk);
  });
}

/** Does both steps at once, for a chunk of a closed file. */
export async function copyRandomReplica(
  context: MasterContext,
  chunk: string,
  options: { from?: string; to?: string } = {},
): Promise<CopyOutcome> {
  const row = await findRandomAccessChunk(context.db, chunk);
  if (!row) return { outcome: 'gone' };
  // The file's writer manages the replicas, and a draining server waits for it.
  if (row.open) return { outcome: 'open' };
  const { from } = options;
  if (from !== undefined && row.nodes.includes(from)) {
    const staying = (await liveNodes(context, row)).filter((node) => node !== from && context.chunkServers.get(node)?.draining === false);
    if (staying.length >= row.wanted) {
      const survivors = row.nodes.filter((node) => node !== from);
      const why = { kind: 'replicaLeft', cause: quantity(staying.length, 'other exists', 'others exist') } as const;
      const request = { chunk, version: row.version, survivors, epoch: row.epoch, leastReplicas: row.wanted, why };
      // If another replica is stale or does not answer, the one on `from` can't just be dropped, and is copied below.
      const kept = await keepOnlyReplicas(context, request).catch(ignoreCodes('EIO'));
      if (kept && !kept.row.nodes.includes(from)) return { outcome: 'done' };
    }
  }
  const begun = await beginRandomCopy(context, row, options);
  if (begun.outcome !== 'begun') return begun;
  const committedRow = await commitRandomCopy(context, { ...begun.row, open: false }, begun.node, { epoch: row.epoch, from });
  if (!committedRow) return { outcome: 'failed', reason: `chunk ${chunk} was written while it was being copied` };
  return { outcome: 'done', node: begun.node, bytes: row.chunkBytes };
}

async function reserveTarget(
  { chunkServers, random, db }: MasterContext,
  row: RandomChunkRow,
  from: string | undefined,
  to: string | undefined,
): Promise<string | CopyOutcome> {
  const taken = await rows<{ node: string }>(
    db,
    sql`select node from pangu.garbage where chunk = ${row.chunk} union select node from pangu.copies where chunk = ${row.chunk}`,
  );
  const exclude = [...row.nodes, ...taken.map(({ node }) => node)];
  const beside = row.nodes.filter((node) => node !== from).map((node) => chunkServers.get(node) ?? { rack: `of ${node}` });
  const candidates = chunkServers.list().filter(({ id }) => to === undefined || id === to);
  const placement = placeReplicas(candidates, { replicas: 1, chunkBytes: row.chunkBytes, exclude, beside, kind: 'random' }, random);
  if (placement.kind !== 'placed') return { outcome: 'noTarget', reason: `no server can take chunk ${row.chunk}` };
  const [node] = placement.nodes;
  const reserved = await rows(
    db,
    sql`
      insert into pangu.copies (chunk, node, until) values (${row.chunk}, ${node}, now() + make_interval(secs => ${COPY_MS / 1000}))
      on conflict do nothing returning node`,
  );
  return reserved.length > 0 ? node! : { outcome: 'failed', reason: `chunk ${row.chunk} is already being copied` };
}

/** Runs `work`, and renews the copy's row in `copies` meanwhile. */
async function whileRenewing<T>({ db, log }: MasterContext, chunk: string, node: string, work: () => Promise<T>): Promise<T> {
  const renew = async (): Promise<void> => {
    await db.execute(sql`
      update pangu.copies set until = now() + make_interval(secs => ${COPY_MS / 1000}) where chunk = ${chunk} and node = ${node}`);
  };
  const renewing = setInterval(() => {
    renew().catch((error) => log.info({ chunk, node, error: messageOf(error) }, 'random.copy.not-renewed'));
  }, COPY_MS / 3);
  try {
    await renew();
    return await work();
  } finally {
    clearInterval(renewing);
  }
}
