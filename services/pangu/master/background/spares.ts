import { sql } from 'drizzle-orm';
import { inTransaction, rows } from '../../../base/database.ts';
import { messageOf } from '../../../base/errors.ts';
import { noteReplicasInLedger } from '../chunks/ledger.ts';
import type { MasterContext } from '../context.ts';
import { reportBadReplica } from '../ops/report-bad-replica.ts';
import { DEAD_NODES } from '../replicas/dead-nodes.ts';
import { isUnusable, type Verdict, verifyReplica } from '../replicas/verify-replica.ts';

/**
 * When a chunk server does not answer, a writer continues without its replica. The remaining replicas may turn out to be damaged, so the dropped one
 * stays on its disk as a *spare*: a row of `pangu.garbage` with that flag. Once a remaining replica is found valid, the spare is released for
 * deletion. If none is, a valid spare is reinstated as a replica. If all remaining replicas are damaged, even a damaged spare is reinstated, to
 * repair them from. A spare that missed no write is also reinstated while the chunk is under-replicated. `nodes` hold the remaining replicas.
 */
interface Spare {
  chunk: string;
  node: string;
  length: number;
  nodes: string[];
  /** The chunk is under-replicated. */
  isShort: boolean;
}

const BATCH = 8;
const SEAL_TIMEOUT_MS = 10_000;
/** Pause before an undecided spare is checked again, because this reads whole chunks. */
const RECHECK_MS = 60_000;

/** The time until which an undecided spare is skipped, by `<chunk>/<node>`, in monotonic ms. */
export type SpareRecheckTimes = Map<string, number>;

/** Checks a batch of spares, and releases or reinstates each. @returns whether there may be more to do at once */
export async function checkSpares(context: MasterContext, undecided: SpareRecheckTimes): Promise<boolean> {
  const { db, chunkServers, log } = context;
  // Spares of removed files are not needed. A replica of a random-access file is only dropped when it misses a write, so it is stale.
  await db.execute(sql`
    update pangu.garbage g set spare = false where spare and not exists (
      select from pangu.chunks c join pangu.inodes i on i.id = c.file where c.id = g.chunk and i.deleted_at is null and i.kind <> 'random'
    )`);
  const up = chunkServers.list().map(({ id }) => id);
  const spares = await rows<Spare>(
    db,
    sql`
      select g.chunk, g.node, c.length, (select coalesce(json_agg(r.node), '[]') from pangu.replicas r where r.chunk = g.chunk) as nodes,
        (select count(*) from pangu.replicas r where r.chunk = g.chunk and r.node not in ${DEAD_NODES}) < i.replicas as "isShort"
      from pangu.garbage g join pangu.chunks c on c.id = g.chunk join pangu.inodes i on i.id = c.file
      where g.spare and g.node in (select jsonb_array_elements_text(${JSON.stringify(up)}::jsonb)) and c.state = 'sealed'
      order by random() limit ${BATCH}`,
  );
  const nowMs = performance.now();
  for (const [key, untilMs] of undecided) if (untilMs < nowMs) undecided.delete(key);
  let released = 0;
  for (const spare of spares) {
    const { chunk, node } = spare;
    const key = `${chunk}/${node}`;
    if (undecided.has(key)) continue;
    try {
      undecided.set(key, nowMs + RECHECK_MS);
      if (!(await canDelete(context, spare))) continue;
      await db.execute(sql`update pangu.garbage set spare = false where chunk = ${chunk} and node = ${node}`);
      released++;
    } catch (error) {
      // The server is starting or stopping.
      undecided.delete(key);
      log.warn({ chunk, node, error: messageOf(error) }, 'spare.not-judged');
    }
  }
  return released === BATCH;
}

/** Returns whether the spare can be deleted. If the other replicas are unusable, it becomes a replica again and is kept. */
async function canDelete(context: MasterContext, spare: Spare): Promise<boolean> {
  const { chunk, length, nodes } = spare;
  if (spare.isShort && (await verifyReplica(context, chunk, spare.node, length)).kind === 'good')
    return !(await reinstate(context, spare, 'it missed nothing, and the chunk lacks replicas'));
  const verdicts: Verdict[] = [];
  for (const node of nodes) {
    const verdict = await verifyReplica(context, chunk, node, length);
    if (verdict.kind === 'good') return true;
    verdicts.push(verdict);
  }
  // A replica whose server is down may be valid, so a damaged spare stays undecided until that server answers.
  if (!verdicts.every(isUnusable) && (await verifyReplica(context, chunk, spare.node, length)).kind !== 'good') return false;
  if (!(await reinstate(context, spare, 'none of the remaining replicas was found valid'))) return true;
  for (const [i, node] of nodes.entries()) {
    if (isUnusable(verdicts[i]!)) await reportBadReplica(context, { chunk, node, reason: verdicts[i]!.reason });
  }
  return false;
}

/** Makes a spare a replica again. @returns false if its server has no bytes of the chunk */
async function reinstate(
  { db, chunkServers, chunkServerAt, log }: MasterContext,
  { chunk, node, length }: Spare,
  cause: string,
): Promise<boolean> {
  const call = chunkServerAt(chunkServers.get(node)!.address);
  const found = await call.seal({ node, chunk, durable: true }, { timeoutMs: SEAL_TIMEOUT_MS });
  if (found.length === 0) return false;
  if (found.length > length) await call.seal({ node, chunk, length, durable: true }, { timeoutMs: SEAL_TIMEOUT_MS });
  await inTransaction(db, async (tx) => {
    const locked = await rows(tx, sql`select id from pangu.chunks where id = ${chunk} and length = ${length} for update`);
    if (locked.length === 0) return;
    const kept = await rows(tx, sql`delete from pangu.garbage where chunk = ${chunk} and node = ${node} and spare returning chunk`);
    if (kept.length === 0) return; // another master has handled it
    await tx.execute(sql`insert into pangu.replicas (chunk, node) values (${chunk}, ${node}) on conflict do nothing`);
    await noteReplicasInLedger(tx, 'replicaKept', [{ chunk, node }], cause);
  });
  log.warn({ chunk, node, length: found.length }, 'spare.counts-again');
  return true;
}
