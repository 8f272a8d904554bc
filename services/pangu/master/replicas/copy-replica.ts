/**
 * Copies one replica of a chunk to another node. With `from`, one transaction adds the new replica and removes the old, so the count never drops.
 * 1. A row in `copies` reserves the target node (tables.ts, invariants 7 and 8). If the chunk already has such a row, this call joins that copy.
 * 2. The target copies the bytes from a replica. A damaged replica is reported, and another one is used.
 * 3. One transaction, with the chunk's row locked, checks that the copy is still wanted and reserved, and records the new replica; otherwise the
 *    copied file is queued for deletion. If the master fails before that, the next call continues with the row in `copies`, or the row expires.
 * The outcome `gone` means that no copy is needed any more, and `open` that the chunk is still being written.
 */
import { sql } from 'drizzle-orm';
import { inTransaction, type Queryable, rows } from '../../../base/database.ts';
import { hasCode, messageOf } from '../../../base/errors.ts';
import { faultPoint } from '../../../base/fault-points.ts';
import { quantity } from '../../../base/units.ts';
import { ChunkError } from '../../chunk-contract.ts';
import { type Placement, placeReplicas } from '../../core/placement.ts';
import type { ChunkState } from '../../core/states.ts';
import type { CopyOutcome } from '../../master-contract.ts';
import { loadChunkOrigin } from '../chunks/chunk-origin.ts';
import { cancelCopy, discardReplicas, REPLICA_NODES } from '../chunks/chunks.ts';
import { recordChunkAvailable } from '../chunks/damaged-chunks.ts';
import { deleteChunksOn } from '../chunks/delete-chunks.ts';
import { noteInLedger } from '../chunks/ledger.ts';
import type { ChunkServerInfo, MasterContext } from '../context.ts';
import { reportBadReplica } from '../ops/report-bad-replica.ts';
import { copyRandomReplica } from '../random/random-copy.ts';
import { findRandomAccessChunk } from '../random/random-rows.ts';
import { DEAD_NODES } from './dead-nodes.ts';
import { nodesConfirmingChunk, verifyReplica } from './verify-replica.ts';

export interface CopyRequest {
  chunk: string;
  /** The node whose replica the copy replaces. @default create an additional replica */
  from?: string;
  to?: string;
  /** The node to copy from, if possible. */
  source?: string;
  /** @default no limit */
  bytesPerSecond?: number;
  /** The reason, for the ledger (the log of replica losses and repairs). */
  cause?: string;
  /** Seal the chunk if it is being written. */
  seal: boolean;
}

/** Minimum copy rate, even of a busy disk; determines the timeout of a call. */
const BYTES_PER_MS_MIN = 4 * 1024;
const COPY_MS_MIN = 15_000;
/** Time allowed between the end of the copy and its transaction. */
const COMMIT_MS = 15_000;
const SEAL_TIMEOUT_MS = 10_000;
/** An attempt is repeated only if another copy of the chunk has completed meanwhile, so few are needed. */
const ATTEMPTS_MAX = 10;

/** Errors caused by the source; all others are faults of the target or the network. */
const BAD_REPLICA_CODES = ['BadChecksum', 'NoChunk', 'BadRange', 'DiskFailed'];

interface Chunk {
  id: string;
  length: number;
  state: ChunkState;
  chunkBytes: number;
  wanted: number;
  removed: boolean;
  nodes: string[];
  /** Nodes whose replicas count, because they are not dead. */
  counted: string[];
  /** Nodes that have yet to delete their file of the chunk. */
  garbage: string[];
  copyTo: string | null;
}

export async function copyReplica(context: MasterContext, options: CopyRequest): Promise<CopyOutcome> {
  if (await findRandomAccessChunk(context.db, options.chunk)) return copyRandomReplica(context, options.chunk, options);
  for (let attempt = 1; ; attempt++) {
    const outcome = await copyOnce(context, options);
    if (outcome !== 'moved') return outcome;
    if (attempt === ATTEMPTS_MAX) return { outcome: 'failed', reason: `other operations keep moving chunk ${options.chunk}` };
  }
}

/** `moved`: the chunk's replicas changed since they were read, so the caller must try again. */
async function copyOnce(context: MasterContext, options: CopyRequest): Promise<CopyOutcome | 'moved'> {
  const { from } = options;
  const chunk = await readChunk(context, options.chunk);
  if (!chunk || chunk.removed || (from !== undefined && !chunk.nodes.includes(from))) return { outcome: 'gone' };
  if (from === undefined && chunk.counted.length >= chunk.wanted) return { outcome: 'gone' };
  if (chunk.nodes.length === 0) return { outcome: 'failed', reason: `chunk ${chunk.id} has no replica` };

  if (from !== undefined && (await dropIfEnough(context, chunk, from))) return { outcome: 'done' };

  const sealed = chunk.state === 'open' ? await sealForMove(context, chunk, options) : { length: chunk.length };
  if ('outcome' in sealed) return sealed;
  const sources = sourcesOf(context, chunk, options.source ?? from);
  if (sources.length === 0) return { outcome: 'failed', reason: `no replica of chunk ${chunk.id} is on a running server` };
  const { bytesPerSecond } = options;
  const timeoutMs = COPY_MS_MIN + sealed.length / BYTES_PER_MS_MIN + (bytesPerSecond ? (sealed.length / bytesPerSecond) * 1_000 : 0);
  const target = await reserveTarget(context, chunk, options, sources.length * timeoutMs + COMMIT_MS, sealed.length);
  if (target === 'moved' || 'outcome' in target) return target;

  faultPoint('copy.reserved');
  const failureReason = await copyFrom(context, { chunk, target, sources, length: sealed.length, timeoutMs, bytesPerSecond });
  if (failureReason !== undefined) {
    await inTransaction(context.db, (tx) => cancelCopy(tx, chunk.id, target.id));
    return { outcome: 'failed', reason: failureReason };
  }
  const outcome = await commitCopy(context, { chunk: chunk.id, from, to: target.id, length: sealed.length, cause: options.cause ?? '' });
  if (outcome === 'done') await recordChunkAvailable(context.db, chunk.id);
  context.log.debug({ chunk: chunk.id, from, to: target.id, outcome }, 'replica.copied');
  return { outcome, bytes: sealed.length, node: target.id };
}

async function readChunk({ db }: MasterContext, id: string): Promise<Chunk | undefined> {
  const [chunk] = await rows<Chunk>(
    db,
    sql`
      select c.id, c.length, c.state, i.chunk_bytes as "chunkBytes", i.replicas as wanted, i.deleted_at is not null as removed, ${REPLICA_NODES} as nodes,
        (select coalesce(json_agg(r.node), '[]') from pangu.replicas r where r.chunk = c.id and r.node not in ${DEAD_NODES}) as counted,
        (select coalesce(json_agg(g.node), '[]') from pangu.garbage g where g.chunk = c.id) as garbage,
        (select node from pangu.copies where chunk = c.id) as "copyTo"
      from pangu.chunks c join pangu.inodes i on i.id = c.file where c.id = ${id}`,
  );
  return chunk;
}

/**
 * For an open chunk: seals the replica that is to be moved. Every acknowledged byte is on every replica, so the sealed one has all of them. The
 * writer gets an error at its next append and continues in another chunk.
 */
async function sealForMove(
  { chunkServers, chunkServerAt, db }: MasterContext,
  { id, length }: Chunk,
  { from, seal }: CopyRequest,
): Promise<{ length: number } | CopyOutcome> {
  const server = from === undefined ? undefined : chunkServers.get(from);
  if (!server?.draining || !seal) return { outcome: 'open' };
  const call = chunkServerAt(server.address);
  try {
    return await call.seal({ node: server.id, chunk: id, durable: true }, { timeoutMs: SEAL_TIMEOUT_MS });
  } catch (error) {
    // The chunk was never written, and will not be, because a draining server creates no chunks.
    if (!hasCode(error, 'Draining') || length > 0) return { outcome: 'failed', reason: messageOf(error) };
    await deleteChunksOn({ db, chunkServerAt }, { node: server.id, address: server.address }, [id], SEAL_TIMEOUT_MS);
    await inTransaction(db, (tx) => discardReplicas(tx, [{ chunk: id, node: server.id }]));
    return { outcome: 'gone' };
  }
}

/** Removes the replica without a copy if there are enough others on running servers. */
async function dropIfEnough(context: MasterContext, { id, state, length, wanted, counted }: Chunk, from: string): Promise<boolean> {
  const { chunkServers, db } = context;
  const isOtherUsable = (node: string): boolean => {
    const server = chunkServers.get(node);
    return node !== from && server !== undefined && !server.draining;
  };
  if (state !== 'sealed' || counted.filter(isOtherUsable).length < wanted) return false;
  const others = await nodesConfirmingChunk(context, id, counted.filter(isOtherUsable));
  // A replica on a disk that was rolled back to a snapshot exists, but may be too short.
  if (others.length < wanted || (await verifyReplica(context, id, others[0]!, length)).kind !== 'good') return false;
  return inTransaction(db, async (tx) => {
    await tx.execute(sql`select id from pangu.chunks where id = ${id} for update`);
    const left = await rows<{ node: string }>(tx, sql`select node from pangu.replicas where chunk = ${id}`);
    if (left.filter(({ node }) => others.includes(node) && isOtherUsable(node)).length < wanted) return false;
    await discardReplicas(tx, [{ chunk: id, node: from }], {
      kind: 'replicaLeft',
      cause: quantity(wanted, 'other exists', 'others exist'),
    });
    return true;
  });
}

/** The servers to copy from, starting with `first`: normally the leaving server, which is idle. An open chunk is surely complete only there. */
function sourcesOf({ chunkServers }: MasterContext, { nodes, state }: Chunk, first: string | undefined): ChunkServerInfo[] {
  const order = state === 'open' ? [first!] : [...nodes].sort((a, b) => Number(b === first) - Number(a === first));
  return order.flatMap((node) => chunkServers.get(node) ?? []);
}

/** Chooses the target of the copy, and reserves it in `copies` for `ms`. */
async function reserveTarget(
  context: MasterContext,
  chunk: Chunk,
  options: CopyRequest,
  ms: number,
  bytes: number,
): Promise<ChunkServerInfo | CopyOutcome | 'moved'> {
  const node = chunk.copyTo ?? chooseTarget(context, chunk, options, bytes);
  if (typeof node !== 'string') return { outcome: 'noTarget', reason: whyNoTarget(node, bytes) };
  const target = await inTransaction(context.db, (tx) => recordCopy(tx, chunk.id, node, ms));
  if (target === undefined) return 'moved';
  return (
    context.chunkServers.get(target) ?? { outcome: 'failed', reason: `${target}, to which chunk ${chunk.id} is being copied, is down` }
  );
}

/**
 * Records the copy in `copies`. Since the chunk was read, another copy may have put a replica on the same node, so this is checked again under the
 * chunk's lock (invariant 8).
 * @returns the node of the running copy, which another call may have started; undefined if that node has a replica, or has yet to delete one
 */
async function recordCopy(tx: Queryable, chunk: string, node: string, ms: number): Promise<string | undefined> {
  await tx.execute(sql`select id from pangu.chunks where id = ${chunk} for update`);
  const [row] = await rows<{ node: string }>(tx, sql`select node from pangu.copies where chunk = ${chunk}`);
  const target = row?.node ?? node;
  const taken = await rows(
    tx,
    sql`
      select 1 from pangu.replicas where chunk = ${chunk} and node = ${target}
      union all select 1 from pangu.garbage where chunk = ${chunk} and node = ${target}`,
  );
  if (taken.length > 0) {
    await cancelCopy(tx, chunk, target);
    return undefined;
  }
  const until = sql`now() + make_interval(secs => ${ms / 1000})`;
  await tx.execute(sql`
    insert into pangu.copies (chunk, node, until) values (${chunk}, ${target}, ${until}) on conflict (chunk) do update set until = excluded.until`);
  return target;
}

function chooseTarget({ chunkServers, random }: MasterContext, chunk: Chunk, { from, to }: CopyRequest, bytes: number): string | Placement {
  const staying = chunk.counted.filter((node) => node !== from);
  // The rack of a server that is down is unknown. Give it a rack of its own, so that it does not match a known one.
  const beside = staying.map((node) => chunkServers.get(node) ?? { rack: `of ${node}` });
  const exclude = [...chunk.nodes, ...chunk.garbage];
  const candidates = chunkServers.list().filter(({ id }) => to === undefined || id === to);
  const placement = placeReplicas(candidates, { replicas: 1, chunkBytes: bytes, exclude, beside }, random);
  return placement.kind === 'placed' ? placement.nodes[0]! : placement;
}

function whyNoTarget(placement: Placement, bytes: number): string {
  return placement.kind === 'noSpace' ? `no other server has ${bytes} bytes free` : 'no available server can take it';
}

/** Tries each source in turn. @returns why the copy failed; undefined if it succeeded */
async function copyFrom(
  context: MasterContext,
  copy: {
    chunk: Chunk;
    target: ChunkServerInfo;
    sources: ChunkServerInfo[];
    length: number;
    timeoutMs: number;
    bytesPerSecond: number | undefined;
  },
): Promise<string | undefined> {
  const { chunk, target, length, timeoutMs, bytesPerSecond } = copy;
  const { chunkServerAt, log } = context;
  const origin = await loadChunkOrigin(context, chunk.id);
  let reason = '';
  for (const { id: node, address } of copy.sources) {
    try {
      const request = {
        node: target.id,
        chunk: chunk.id,
        capacityBytes: chunk.chunkBytes,
        length,
        from: { node, address },
        bytesPerSecond,
        origin,
      };
      await chunkServerAt(target.address).copy(request, { timeoutMs });
      return undefined;
    } catch (error) {
      reason = messageOf(error);
      log.warn({ chunk: chunk.id, from: node, to: target.id, error: reason }, 'replica.copy.failed');
      if (!(error instanceof ChunkError) || error.code !== 'SourceFailed') return reason;
      if (BAD_REPLICA_CODES.includes(String(error.details.cause))) await reportBadReplica(context, { chunk: chunk.id, node, reason });
    }
  }
  return reason;
}

function commitCopy(
  { db }: MasterContext,
  copy: { chunk: string; from: string | undefined; to: string; length: number; cause: string },
): Promise<'done' | 'gone' | 'failed'> {
  const { from, to } = copy;
  return inTransaction(db, async (tx) => {
    const [chunk] = await rows<{ length: number; wanted: number }>(
      tx,
      sql`
        select c.length, i.replicas as wanted from pangu.chunks c join pangu.inodes i on i.id = c.file
        where c.id = ${copy.chunk} for update of c`,
    );
    const reservations = await rows(tx, sql`select 1 from pangu.copies where chunk = ${copy.chunk} and node = ${to} for update`);
    const held = await rows<{ node: string; dead: boolean }>(
      tx,
      sql`select node, node in ${DEAD_NODES} as dead from pangu.replicas where chunk = ${copy.chunk}`,
    );
    const left = held.map(({ node }) => node);
    const counted = held.filter(({ dead }) => !dead).length;
    const removesOld = from !== undefined && left.includes(from);
    // A call that joined this copy was faster, or the copy has expired.
    if (reservations.length === 0) return left.includes(to) && !removesOld ? 'done' : 'failed';
    const wanted = chunk !== undefined && copy.length >= chunk.length && (removesOld || counted < chunk.wanted);
    if (!wanted) {
      await cancelCopy(tx, copy.chunk, to);
      return 'gone';
    }
    await tx.execute(sql`delete from pangu.copies where chunk = ${copy.chunk}`);
    await tx.execute(sql`insert into pangu.replicas (chunk, node) values (${copy.chunk}, ${to})`);
    if (removesOld) await discardReplicas(tx, [{ chunk: copy.chunk, node: from }]);
    const kind = removesOld ? 'replicaMoved' : 'replicaMade';
    const cause = [removesOld ? `from ${from}` : '', copy.cause].filter(Boolean).join(': ');
    faultPoint('copy.counted');
    await noteInLedger(tx, [{ kind, chunk: copy.chunk, node: to, bytes: copy.length, cause }]);
    return 'done';
  });
}
