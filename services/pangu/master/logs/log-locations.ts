/**
 * A log is a file with many concurrent writers. It has sealed chunks, and at most one open chunk to which they append records. One of that chunk's
 * nodes, the primary, orders the records (chunk/log/). When the chunk is full, one of its nodes fails, or its primary is restarted, a master ends the
 * chunk, with the steps that also recover the file of a failed writer (recover-file.ts):
 * 1. Claim: the file's `epoch` increases, so that if several masters end the same chunk, only the last one commits its result.
 * 2. Freeze: seal the chunk on every replica that answers. A record needs all replicas, so no more are acknowledged.
 * 3. Truncate the replicas to the length of the acknowledged records, possibly with one more batch (core/log-end.ts). If the servers with these
 *    records are down (`silent`), the chunk cannot be ended, and nothing can be appended.
 * 4. Commit, in one transaction: the chunk, its valid replicas, each writer's mark (the number and offset of its last append call), and the next
 *    chunk. A writer that got no reply for its last call gets its mark together with the next chunk. If the mark is for that call, the call's records
 *    are in the log and are not sent again. Otherwise they are not in the log and cannot get in late, because the old chunk is sealed.
 */
import { sql } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable, rows } from '../../../base/database.ts';
import { hasCode, ignoreCodes, messageOf } from '../../../base/errors.ts';
import type { LogMark } from '../../chunk-contract.ts';
import { PanguError } from '../../contract.ts';
import { endOfLog } from '../../core/log-end.ts';
import type { LogChunkLocation } from '../../log-contract.ts';
import { discardChunks, discardReplicas, type PlacedChunk, placeChunk, REPLICA_NODES, toReplica } from '../chunks/chunks.ts';
import { recordChunkDamaged } from '../chunks/damaged-chunks.ts';
import { type SealedReplicas, sealOnAllReplicas, truncateReplicas } from '../chunks/seal-replicas.ts';
import type { MasterContext } from '../context.ts';
import { deadNodes } from '../replicas/dead-nodes.ts';
import { recopyShortReplicas } from '../replicas/recopy-short-replicas.ts';
import { INODE_COLUMNS, type Inode } from '../tree/inodes.ts';
import { SKIP_QUOTA_LIMITS } from '../tree/quotas.ts';
import { reserveQuotaBytes } from '../tree/reserve.ts';
import { IS_REACHABLE } from '../tree/tree.ts';

export interface OpenLogChunk {
  readonly file: Inode;
  /** `length`: what the primary has reported as acknowledged. `lengthMax`: the maximum length because of a quota; null if there is none. */
  readonly chunk: { id: string; index: number; offset: number; length: number; primary: string; nodes: string[]; lengthMax: number | null };
}

export type EndChunkOutcome = 'ended' | 'moved' | 'underway' | 'missing';

/** How long a master's claim to end a chunk (`recovery_until`) keeps other masters from ending it. */
const CLAIM_MS = 20_000;

/** The open chunk of a log; undefined if there is none. */
export async function openChunkOf(db: Queryable, file: string): Promise<OpenLogChunk['chunk'] | undefined> {
  const [chunk] = await rows<OpenLogChunk['chunk']>(
    db,
    sql`
      select c.id, c.index, c."offset", c.length, c.primary_node as primary, ${REPLICA_NODES} as nodes, i.reserved - c."offset" as "lengthMax"
      from pangu.chunks c join pangu.inodes i on i.id = c.file where c.file = ${file} and c.state = 'open' and c.primary_node is not null`,
  );
  return chunk;
}

export function toLogChunkLocation(
  context: MasterContext,
  { id, index, offset, primary, nodes, lengthMax }: OpenLogChunk['chunk'],
): LogChunkLocation {
  const replicas = nodes.map((node) => toReplica(context, node));
  return { chunk: id, index, offset, primary, replicas, ...(lengthMax === null ? {} : { lengthMax }) };
}

/** Adds a log's next chunk, with space for `bytes`. Call it in a transaction that has locked the file's row. Errors: EDQUOT (no change). */
export async function addLogChunk(tx: Queryable, file: Inode, placed: PlacedChunk, bytes: number): Promise<OpenLogChunk['chunk']> {
  const primary = placed.nodes[0]!;
  const reserved = await reserveQuotaBytes(tx, file, { wanted: file.size + bytes, lengthMax: file.size + file.chunkBytes });
  const [chunk] = await rows<{ index: number; offset: number }>(
    tx,
    sql`
      insert into pangu.chunks (id, file, index, "offset", primary_node)
      select ${placed.chunk}, ${file.id}, coalesce(max(index) + 1, 0), coalesce(max("offset" + length), 0), ${primary}
      from pangu.chunks where file = ${file.id}
      returning index, "offset"`,
  );
  await tx.execute(sql`
    insert into pangu.replicas (chunk, node) select ${placed.chunk}, node from jsonb_array_elements_text(${JSON.stringify(placed.nodes)}::jsonb) node`);
  await tx.execute(sql`update pangu.inodes set state = 'open' where id = ${file.id}`);
  const lengthMax = reserved === undefined ? null : reserved - chunk!.offset;
  return { id: placed.chunk, primary, nodes: placed.nodes, length: 0, lengthMax, ...chunk! };
}

export async function lockLog(tx: Queryable, file: string): Promise<Inode> {
  const [inode] = await rows<Inode & { reachable: boolean }>(
    tx,
    sql`select ${INODE_COLUMNS}, ${IS_REACHABLE} as reachable from pangu.inodes i where i.id = ${file} and i.type = 'file' for update`,
  );
  if (!inode?.reachable) throw new PanguError('ENOENT', 'the log was removed');
  if (inode.kind !== 'log') throw new PanguError('EBADF', 'the file is not a log');
  return inode;
}

/** Places a log's next chunk, and falls back to the excluded nodes if no others are available. */
export function placeLogChunk(context: MasterContext, file: Inode, exclude: readonly string[]): PlacedChunk {
  try {
    return placeChunk(context, { ...file, exclude });
  } catch (error) {
    if (!hasCode(error, 'EIO', 'ENOSPC') || exclude.length === 0) throw error;
    return placeChunk(context, file);
  }
}

/** `next`: continue in a new chunk with space for this many bytes. Without it, or if a quota is full, the log is closed until the next write. */
interface EndRequest {
  readonly file: string;
  readonly chunk: string;
  readonly next?: { readonly bytes: number; readonly exclude: readonly string[] };
  readonly force?: boolean;
}

/** Ends the chunk. Other outcomes: `moved` (it is no longer the open one), `underway` (another master is ending it), `missing` (servers are down). */
export async function endLogChunk(context: MasterContext, request: EndRequest): Promise<EndChunkOutcome> {
  const { db, log } = context;
  const claimed = await claim(db, request.file, request.chunk, request.force ?? false);
  if (typeof claimed === 'string') return claimed;
  const { chunk, file } = claimed;
  const frozen = await sealOnAllReplicas(context, chunk.id, chunk.nodes);
  const unclaim = () => db.execute(sql`update pangu.inodes set recovery_until = null where id = ${file.id} and epoch = ${file.epoch}`);
  const { length, whole, short, unsure } = endOfLog(chunk.length, frozen.replicas);
  if (frozen.replicas.length === 0 || (unsure && (await mustAwaitSilent(db, frozen.silent, unsure)))) {
    await unclaim();
    return 'missing';
  }
  // `lost`: no server that could have them has the acknowledged bytes. Waiting would not help, so readers get an error for that range.
  const lost = unsure === 'lost';
  const longer = frozen.replicas.filter((replica) => replica.length > length).map(({ node }) => node);
  const notTruncated = await truncateReplicas(context, chunk.id, length, longer);
  const complete = whole.filter((node) => !notTruncated.includes(node));
  const recopied =
    complete.length === 1
      ? await recopyShortReplicas(context, { chunk: chunk.id, chunkBytes: file.chunkBytes, length, from: complete[0]!, to: short })
      : [];
  const kept = frozen.replicas.filter(({ node }) => lost || complete.includes(node) || recopied.includes(node));
  // Without space or a server for the next chunk, nothing is committed. A repeated call finds the same state.
  const outcome = await commitEnd(context, claimed, { kept, length, frozen, wish: request }).catch(async (error) => {
    await unclaim();
    throw error;
  });
  log.info({ file: file.id, chunk: chunk.id, length: kept.length > 0 ? length : 0, kept: kept.length, outcome }, 'log.chunk.ended');
  if (lost && outcome === 'ended') {
    log.error({ file: file.id, chunk: chunk.id, toldLength: chunk.length, length }, 'log.bytes.lost');
    await recordChunkDamaged(db, chunk.id, length);
  }
  if (outcome === 'ended') void dropServerMarks(context, chunk.id, length, kept);
  return outcome;
}

/**
 * Whether to wait for unresponsive servers, which may have bytes that the others lack. `unsure` says which: acknowledged bytes (`lost`), or only the
 * last batch, which may never have been acknowledged and so is not worth waiting for dead servers.
 */
async function mustAwaitSilent(db: Database, silent: readonly string[], unsure: 'lost' | 'lastBatch'): Promise<boolean> {
  const dead = unsure === 'lost' || silent.length === 0 ? [] : await deadNodes(db);
  return silent.some((node) => !dead.includes(node));
}

function claim(db: Database, id: string, chunkId: string, force: boolean): Promise<OpenLogChunk | EndChunkOutcome> {
  return inTransaction(db, async (tx) => {
    const file = await lockLog(tx, id);
    const chunk = await openChunkOf(tx, id);
    if (chunk?.id !== chunkId) return 'moved';
    const [row] = await rows<{ claimed: boolean }>(
      tx,
      sql`select coalesce(recovery_until > now(), false) as claimed from pangu.inodes where id = ${id}`,
    );
    if (row!.claimed && !force) return 'underway';
    await tx.execute(sql`
      update pangu.inodes set epoch = epoch + 1, recovery_until = now() + make_interval(secs => ${CLAIM_MS / 1000}) where id = ${id}`);
    return { file: { ...file, epoch: file.epoch + 1 }, chunk };
  });
}

function commitEnd(
  context: MasterContext,
  { file, chunk }: OpenLogChunk,
  found: { kept: SealedReplicas['replicas']; length: number; frozen: SealedReplicas; wish: EndRequest },
): Promise<EndChunkOutcome> {
  const { kept, length, frozen, wish: request } = found;
  return inTransaction(context.db, async (tx) => {
    const current = await lockLog(tx, file.id);
    if (current.epoch !== file.epoch) return 'moved';
    if (kept.length === 0) {
      await discardChunks(tx, [chunk.id]);
    } else {
      await tx.execute(sql`update pangu.chunks set state = 'sealed', length = ${length} where id = ${chunk.id}`);
      const lost = chunk.nodes.filter((node) => !kept.some((replica) => replica.node === node));
      await discardReplicas(
        tx,
        lost.map((node) => ({ chunk: chunk.id, node })),
        { kind: 'replicaMissed', cause: `log ${file.id} continued without it` },
      );
      const marks = marksUpTo(kept, length).map((mark) => ({ ...mark, offset: chunk.offset + mark.offset }));
      await tx.execute(sql`
        insert into pangu.log_marks (file, writer, sequence, "offset")
        select ${file.id}, m.writer, m.sequence, m."offset"
        from jsonb_to_recordset(${JSON.stringify(marks)}::jsonb) as m (writer text, sequence bigint, "offset" bigint)
        on conflict (file, writer) do update set sequence = excluded.sequence, "offset" = excluded."offset", at = now()`);
    }
    const addedBytes = kept.length > 0 ? length : 0;
    await tx.execute(sql`
      update pangu.inodes set recovery_until = null, size = size + ${addedBytes}, reserved = null, modified_at = now(), state = 'closed'
      from ${SKIP_QUOTA_LIMITS} where id = ${file.id}`);
    if (request.next) {
      const ended = { ...current, size: current.size + addedBytes, reserved: null };
      const placed = placeLogChunk(context, current, [...request.next.exclude, ...frozen.silent]);
      await addLogChunk(tx, ended, placed, request.next.bytes).catch(ignoreCodes('EDQUOT'));
    }
    return 'ended';
  });
}

/** Merges the marks. Replicas that grew with the chunk have all marks; one that was copied from a draining server has none. */
function marksUpTo(kept: SealedReplicas['replicas'], length: number): LogMark[] {
  const last = new Map<string, LogMark>();
  for (const mark of kept.flatMap(({ marks }) => marks)) {
    if (mark.offset < length && mark.sequence >= (last.get(mark.writer)?.sequence ?? 0)) last.set(mark.writer, mark);
  }
  return [...last.values()];
}

/** Tells the chunk servers to forget the writers' marks, which are in the database now. A server that misses this only wastes a few bytes. */
async function dropServerMarks(
  { chunkServers, chunkServerAt, log }: MasterContext,
  chunk: string,
  length: number,
  kept: SealedReplicas['replicas'],
): Promise<void> {
  for (const { node } of kept) {
    const address = chunkServers.get(node)?.address;
    if (address === undefined) continue;
    await chunkServerAt(address)
      .seal({ node, chunk, length, durable: true, forget: true }, { timeoutMs: 5_000 })
      .catch((error) => log.debug({ chunk, node, error: messageOf(error) }, 'log.forget.failed'));
  }
}
