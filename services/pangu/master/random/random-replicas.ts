/**
 * Changes the set of replicas of a random-access file's chunk. A replica is *complete* if its stamp (write sequence number) shows that it has every
 * acknowledged write, and *current* if it also has the version in the chunk's database row (core/random-replicas.ts). A write is acknowledged when
 * all listed replicas have it, so any complete one is enough. A replica is dropped only if a write is about to miss it, if it is damaged, or if there
 * are enough others; never just because its server is down. The steps:
 * 1. Probe: enough surviving replicas must answer and be complete. Otherwise a good replica could be dropped in favour of one that never comes back.
 * 2. Raise: one transaction increases the chunk's version and deletes the rows of the dropped replicas.
 * 3. Align: the complete replicas with the highest version get the new version, and so refuse delayed writes. The rest copy their data, then get it
 *    too.
 * 4. Retire: the dropped replicas are made unreadable (retire.ts).
 * A replica can miss the new version, if this master fails or the replica's server is down. It then refuses requests until it is aligned, which
 * happens for the next writer, for a copy, after a reader's report, or when its server is back (control/check-returned.ts).
 */
import { sql } from 'drizzle-orm';
import { inTransaction, type Queryable, rows } from '../../../base/database.ts';
import { quantity } from '../../../base/units.ts';
import { PanguError } from '../../contract.ts';
import type { LedgerKind } from '../../core/ledger.ts';
import { isComplete, needsNewVersion, type ReplicaState, repairSources } from '../../core/random-replicas.ts';
import { discardReplicas } from '../chunks/chunks.ts';
import { noteInLedger } from '../chunks/ledger.ts';
import type { MasterContext } from '../context.ts';
import { assertEpoch } from '../files/lease.ts';
import { findRandomAccessChunk, type RandomChunkRow, withWriterStamp } from './random-rows.ts';
import { type ProbeResults, probeReplicas, pullReplica, setReplicaVersions } from './replica-calls.ts';
import { retireReplicas } from './retire.ts';

export interface VersionChange {
  chunk: string;
  /** The version known to the caller. If it has changed, no replica is dropped. */
  version: number;
  survivors: readonly string[];
  /** The epoch of the calling writer; undefined if a master has ensured that there is no writer. */
  epoch?: number;
  /** The stamp of the writer's last acknowledged write. */
  stamp?: number | undefined;
  /** How many complete replicas must answer for another one to be dropped. @default the file's `minReplicas` */
  leastReplicas?: number;
  /** Entry for the ledger, the log of replica losses. @default the replica missed a write */
  why?: { kind: LedgerKind; cause: string };
}

export interface AlignedReplicas extends Pick<ProbeResults, 'broken' | 'silent'> {
  row: RandomChunkRow;
  /**
   * The replicas that are complete and now have the row's version. `broken` lists nodes whose replica is unusable, `silent` those that did not
   * answer.
   */
  current: ReplicaState[];
}

const MISSED = { kind: 'replicaMissed', cause: 'it missed a write' } as const;

/** Keeps only `survivors` and raises the chunk's version. Errors: ENOENT, ESTALE, EIO (too few complete replicas answer; nothing was changed). */
export async function keepOnlyReplicas(context: MasterContext, request: VersionChange): Promise<AlignedReplicas> {
  const probedRow = withWriterStamp(await getRandomChunk(context.db, request.chunk), request.stamp);
  assertEpoch(probedRow, request.epoch);
  if (probedRow.version !== request.version) return completeEarlierChange(context, request);
  const nodes = probedRow.nodes.filter((node) => request.survivors.includes(node));
  const probed = await probeReplicas(context, { ...probedRow, nodes });
  const complete = probed.states.filter((state) => isComplete(state, probedRow)).length;
  const completeMin = nodes.length < probedRow.nodes.length ? Math.max(1, request.leastReplicas ?? probedRow.minReplicas) : 1;
  if (complete >= completeMin) return raiseAndAlign(context, probedRow, probed, request);
  if ((await getRandomChunk(context.db, request.chunk)).version !== request.version) return completeEarlierChange(context, request);
  const silent = probed.silent.length > 0 ? `; no answer from ${probed.silent.join(', ')}` : '';
  throw new PanguError(
    'EIO',
    `chunk ${request.chunk} has only ${quantity(complete, 'replica')} left, and needs at least ${completeMin}${silent}`,
    { details: { chunk: request.chunk, file: probedRow.file } },
  );
}

/** If any replica is complete, makes all reachable replicas current. Drops none. Errors: ENOENT. */
export async function alignReplicas(context: MasterContext, chunk: string, stamp?: number): Promise<AlignedReplicas> {
  const row = withWriterStamp(await getRandomChunk(context.db, chunk), stamp);
  const probed = await probeReplicas(context, row);
  if (!needsNewVersion(probed.states, row, probed.silent.length > 0)) return align(context, row, probed, row);
  return raiseAndAlign(context, row, probed, { chunk, version: row.version, survivors: row.nodes, stamp });
}

/** Drops replicas that are damaged or missing, if another one is complete. @returns whether they were dropped */
export async function dropAlignedReplicas(
  context: MasterContext,
  { row, current }: AlignedReplicas,
  nodes: readonly string[],
  why: VersionChange['why'],
): Promise<boolean> {
  if (current.every(({ node }) => nodes.includes(node))) return false;
  const survivors = row.nodes.filter((node) => !nodes.includes(node));
  const kept = await keepOnlyReplicas(context, { chunk: row.chunk, version: row.version, survivors, leastReplicas: 1, why });
  return !kept.row.nodes.some((node) => nodes.includes(node));
}

async function getRandomChunk(db: Queryable, chunk: string): Promise<RandomChunkRow> {
  const row = await findRandomAccessChunk(db, chunk);
  if (!row) throw new PanguError('ENOENT', 'the chunk was removed');
  return row;
}

/** Completes a version change that another call began, possibly an earlier attempt of this call: aligns the replicas, and retires the dropped ones. */
async function completeEarlierChange(context: MasterContext, { chunk, stamp }: VersionChange): Promise<AlignedReplicas> {
  const aligned = await alignReplicas(context, chunk, stamp);
  const garbage = await rows<{ node: string }>(context.db, sql`select node from pangu.garbage where chunk = ${chunk}`);
  await retireReplicas(
    context,
    chunk,
    garbage.map(({ node }) => node),
  );
  return aligned;
}

async function raiseAndAlign(
  context: MasterContext,
  probedRow: RandomChunkRow,
  probed: ProbeResults,
  request: VersionChange,
): Promise<AlignedReplicas> {
  const raised = await inTransaction(context.db, (tx) => raise(tx, request));
  if (!raised) return completeEarlierChange(context, request);
  const { row, dropped } = raised;
  const [aligned] = await Promise.all([
    align(context, withWriterStamp(row, request.stamp), probed, probedRow),
    retireReplicas(context, row.chunk, dropped),
  ]);
  context.log.info({ chunk: row.chunk, version: row.version, nodes: row.nodes, dropped, silent: aligned.silent }, 'random.version');
  return aligned;
}

/** Step 2. @returns undefined if another call has changed the version */
async function raise(tx: Queryable, request: VersionChange): Promise<{ row: RandomChunkRow; dropped: string[] } | undefined> {
  await tx.execute(sql`select i.id from pangu.inodes i join pangu.chunks c on c.file = i.id where c.id = ${request.chunk} for share of i`);
  await tx.execute(sql`select id from pangu.chunks where id = ${request.chunk} for update`);
  const row = await getRandomChunk(tx, request.chunk);
  assertEpoch(row, request.epoch);
  if (row.version !== request.version) return undefined;
  const dropped = row.nodes.filter((node) => !request.survivors.includes(node));
  await tx.execute(sql`update pangu.chunks set version = version + 1 where id = ${row.chunk}`);
  await discardReplicas(
    tx,
    dropped.map((node) => ({ chunk: row.chunk, node })),
    request.why ?? MISSED,
  );
  return { row: { ...row, version: row.version + 1, nodes: row.nodes.filter((node) => !dropped.includes(node)) }, dropped };
}

/**
 * Step 3: brings the replicas to the row's version. The sources (the replicas that others copy from) get it first. From then on no write can be
 * acknowledged until all replicas have that version, so copying (a "pull") can't overwrite an acknowledged write.
 */
async function align(
  context: MasterContext,
  row: RandomChunkRow,
  { states, broken, silent }: ProbeResults,
  probedRow: RandomChunkRow,
): Promise<AlignedReplicas> {
  const sources = repairSources(states, probedRow);
  const current = sources[0]?.version === row.version ? sources : await setReplicaVersions(context, row, sources);
  const others = current.length > 0 ? states.filter((state) => !sources.includes(state)) : [];
  const equal = await Promise.all(
    others.map((state) => makeEqual(context, row, state, { current, isStale: !isComplete(state, probedRow) })),
  );
  const updated = await setReplicaVersions(
    context,
    row,
    others.filter((_, i) => equal[i]),
  );
  const notUpdated = sources.filter((source) => !current.some(({ node }) => node === source.node)).map(({ node }) => node);
  return { row, current: [...current, ...updated], broken, silent: [...silent, ...notUpdated] };
}

/** Copies the data of a current replica to this one, if they differ. @returns whether this replica may now get the row's version */
async function makeEqual(
  context: MasterContext,
  row: RandomChunkRow,
  state: ReplicaState,
  { current, isStale }: { current: readonly ReplicaState[]; isStale: boolean },
): Promise<boolean> {
  if (!isStale && current.some(({ digest }) => digest === state.digest)) return true;
  const pulled = await pullReplica(
    context,
    row,
    state,
    current.map(({ node }) => node),
  );
  if ('failure' in pulled) return false;
  if (isStale) {
    const replica = { chunk: row.chunk, node: state.node, bytes: pulled.copiedBytes };
    context.log.warn({ ...replica, stamp: state.stamp, stampMin: row.stamp }, 'random.replica.stale');
    await noteInLedger(context.db, [
      { ...replica, kind: 'replicaBad', cause: 'it lacked confirmed writes; its disk may have been rolled back to a snapshot' },
      { ...replica, kind: 'replicaMade', cause: `updated from ${pulled.source}` },
    ]);
  }
  return true;
}
