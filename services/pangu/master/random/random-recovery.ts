/**
 * Closes a random-access file whose writer has failed. Its last writes may be on some replicas only, and readers must not see both states.
 * 0. Wait: if some of its servers have just come back, give the others time to follow.
 * 1. Claim, in one transaction: the lease's `epoch` increases, so that requests of the old writer or of an earlier recovery are refused. A file that
 *    is not yet at its path is removed at once. If a chunk has fewer than `minReplicas` on registered servers, nothing more is done.
 * 2. Fence: each chunk gets the next version on the servers that answer, which then refuse late writes of the old writer.
 * 3. Equalise: the replica with the highest stamp (write sequence number) is kept, and the others fetch the differences. A replica whose server is
 *    down (`silent`) stays in the database with the old version, and is made equal when the server is back.
 * 4. Record, in one transaction and if the epoch is unchanged: size, stamps and state `closed`. Chunks that were never created are deleted.
 *
 * Every step can be repeated. A pending truncation (a chunk's recorded length is below the chunk size) is completed. The file ends at the last
 * written byte, so acknowledged writes beyond the size that the masters knew are kept.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { hasCode, messageOf } from '../../../base/errors.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import { latestReplica, type ReplicaState } from '../../core/random-replicas.ts';
import { mustAwaitServers } from '../../core/recovery.ts';
import { RANDOM_RETURN_MS } from '../../random-contract.ts';
import { discardChunks } from '../chunks/chunks.ts';
import type { MasterContext } from '../context.ts';
import {
  type ClaimedFile,
  claimFile,
  type ExpectedLease,
  type RecoveryOptions,
  type RecoveryOutcome,
  recordIfStillClaimed,
  releaseClaim,
} from '../files/recovery-claim.ts';
import { stillDeadNodes } from '../replicas/dead-nodes.ts';
import { SKIP_QUOTA_LIMITS } from '../tree/quotas.ts';
import { type AlignedReplicas, keepOnlyReplicas } from './random-replicas.ts';
import { RANDOM_COLUMNS, type RandomChunkRow, recordStamps } from './random-rows.ts';
import { probeReplicas, pullReplica } from './replica-calls.ts';

const CLAIM_MS = 60_000;
const CUT_TIMEOUT_MS = 10_000;
const PARALLEL_MAX = 8;
const POLL_MS = 250;

/** `end`: the end of the chunk's data in the file. `stamp`: the stamp that every complete replica has. */
interface RecoveredChunk {
  chunk: string;
  end: number;
  stamp: number;
}

/** @returns `moved` if the file's lease or state has changed meanwhile, and `missing` if too few chunk servers answered */
export async function recoverRandomFile(
  context: MasterContext,
  file: string,
  expected: ExpectedLease,
  { force = false }: RecoveryOptions = {},
): Promise<RecoveryOutcome> {
  await awaitReturningServers(context, file);
  const claimed = await claimFile(context, { file, kind: 'random', was: expected, force, claimMs: CLAIM_MS });
  if (typeof claimed === 'string') return claimed;
  const chunks = await rows<RandomChunkRow>(
    context.db,
    sql`select ${RANDOM_COLUMNS} from pangu.chunks c join pangu.inodes i on i.id = c.file where c.file = ${file} order by c.index`,
  );
  const createdChunks = chunks.filter(({ length }) => length > 0);
  const dead = await stillDeadNodes(context);
  const isUp = (node: string): boolean => context.chunkServers.get(node) !== undefined;
  let isPossible = createdChunks.every((row) =>
    hasEnoughReplicas(
      row,
      row.nodes.filter(isUp).length,
      row.nodes.filter((node) => !isUp(node)),
      dead,
    ),
  );
  const recovered: RecoveredChunk[] = [];
  try {
    await inParallel(
      createdChunks,
      PARALLEL_MAX,
      async (row) => {
        const one = await recoverChunk(context, { ...row, epoch: claimed.epoch }, dead);
        if (one) recovered.push(one);
        else isPossible = false;
      },
      () => isPossible,
    );
  } catch (error) {
    if (hasCode(error, 'ESTALE')) return 'moved'; // another recovery has taken over
    throw error;
  }
  if (!isPossible) {
    await releaseClaim(context, claimed);
    return 'missing';
  }
  const unmade = chunks.filter(({ length }) => length === 0).map(({ chunk }) => chunk);
  const outcome = await record(context, claimed, unmade, recovered);
  context.log.info({ file, chunks: createdChunks.length, outcome }, 'file.recovered');
  return outcome;
}

function hasEnoughReplicas({ minReplicas }: RandomChunkRow, count: number, silent: readonly string[], dead: readonly string[]): boolean {
  return count > 0 && !mustAwaitServers({ count, minReplicas, silent, dead });
}

/** After an outage, waits briefly for all servers. Otherwise the next writer would use only the first server back, and drop the others. */
async function awaitReturningServers(context: MasterContext, file: string): Promise<void> {
  const giveUpAtMs = performance.now() + 2 * RANDOM_RETURN_MS;
  for (;;) {
    const holders = await rows<{ node: string; chunk: string; version: number }>(
      context.db,
      sql`
        select distinct on (r.node) r.node, c.id as chunk, c.version
        from pangu.inodes i join pangu.chunks c on c.file = i.id join pangu.replicas r on r.chunk = c.id
        where i.id = ${file} and i.kind = 'random' and i.state = 'open' and c.length > 0`,
    );
    const lastReturnMs = Math.max(...holders.map(({ node }) => context.chunkServers.get(node)?.upSinceMs ?? Number.NEGATIVE_INFINITY));
    if (performance.now() >= Math.min(lastReturnMs + RANDOM_RETURN_MS, giveUpAtMs)) return;
    // A server that was killed stays registered for some seconds, so ask each.
    const answers = await Promise.all(holders.map(({ node, ...chunk }) => probeReplicas(context, { ...chunk, nodes: [node] })));
    if (answers.every(({ silent }) => silent.length === 0)) return;
    await delay(POLL_MS);
  }
}

/** @returns undefined if the chunk cannot be recovered now */
async function recoverChunk(context: MasterContext, found: RandomChunkRow, dead: readonly string[]): Promise<RecoveredChunk | undefined> {
  const { chunk, file, index, length, chunkBytes, epoch } = found;
  try {
    const fenced = await keepOnlyReplicas(context, { chunk, version: found.version, survivors: found.nodes, epoch });
    const { row, current, silent } = await makeAllEqual(context, fenced, epoch);
    const kept = latestReplica(current);
    if (!kept || !hasEnoughReplicas(row, current.length, silent, dead)) return undefined;
    const end = Math.min(kept.end, length);
    const chunkEnd = { chunk, end: end > 0 ? index * chunkBytes + end : 0 };
    if (length < chunkBytes) return { ...chunkEnd, stamp: await completeTruncation(context, row, current) };
    // A replica on an unresponsive server has all acknowledged writes, but perhaps not the latest write, so keep the recorded stamp.
    return { ...chunkEnd, stamp: silent.length > 0 ? row.stamp : kept.stamp };
  } catch (error) {
    context.log.warn({ file, chunk, error: messageOf(error) }, 'random.not-recovered');
    if (hasCode(error, 'ESTALE')) throw error;
    return undefined;
  }
}

/** Makes the replicas equal to the latest one, and drops those that can't be. Throws if a server fails meanwhile, or `keepOnlyReplicas` does. */
async function makeAllEqual(context: MasterContext, fenced: AlignedReplicas, epoch: number): Promise<AlignedReplicas> {
  const { row, current } = fenced;
  const kept = latestReplica(current);
  if (!kept) return fenced;
  const sources = current.filter((state) => isSame(state, kept)).map(({ node }) => node);
  const others = current.filter((state) => !isSame(state, kept));
  const pulled = await Promise.all(others.map((state) => pullReplica(context, row, state, sources)));
  const unequal = others.filter((_, i) => 'failure' in pulled[i]!).map(({ node }) => node);
  if (unequal.length === 0) return { ...fenced, current: current.map(({ node }) => ({ ...kept, node })) };
  const { silent } = await probeReplicas(context, { ...row, nodes: [...sources, ...unequal] });
  if (silent.length > 0) throw new Error(`${silent.join(', ')} failed during the recovery`);
  const survivors = row.nodes.filter((node) => !unequal.includes(node));
  return keepOnlyReplicas(context, { chunk: row.chunk, version: row.version, survivors, epoch });
}

const isSame = (a: ReplicaState, b: ReplicaState): boolean => a.digest === b.digest && a.stamp === b.stamp;

/**
 * Completes a pending truncation; if a replica cannot be cut, throws, and the next recovery continues. @returns a new stamp, which exposes the
 * replicas that missed the truncation as stale, so that their bytes beyond the end never come back
 */
async function completeTruncation(
  { chunkServers, chunkServerAt }: MasterContext,
  row: RandomChunkRow,
  current: readonly ReplicaState[],
): Promise<number> {
  const { chunk, version, length } = row;
  const stamp = 1 + Math.max(row.stamp, ...current.map((state) => state.stamp));
  await Promise.all(
    current.map(async ({ node }) => {
      const server = chunkServers.get(node);
      if (!server) throw new Error(`${node} is down`);
      await chunkServerAt(server.address).randomCut({ node, chunk, version, stamp, length, durable: true }, { timeoutMs: CUT_TIMEOUT_MS });
    }),
  );
  return stamp;
}

function record(
  context: MasterContext,
  file: ClaimedFile,
  unmade: readonly string[],
  recovered: readonly RecoveredChunk[],
): Promise<RecoveryOutcome> {
  const size = recovered.reduce((largest, { end }) => Math.max(largest, end), file.size);
  return recordIfStillClaimed(context, file, async (tx) => {
    await discardChunks(tx, unmade);
    await recordStamps(tx, file.id, recovered);
    await tx.execute(sql`update pangu.chunks set length = ${file.chunkBytes} where file = ${file.id} and length > 0`);
    await tx.execute(sql`
      update pangu.inodes set state = 'closed', writer = null, recovery_until = null, size = ${size}, reserved = null, modified_at = now()
      from ${SKIP_QUOTA_LIMITS} where id = ${file.id}`);
  });
}
