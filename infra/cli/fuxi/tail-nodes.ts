/** Follows the logs of one job run on all nodes, with a long poll for each. */
import { setMaxListeners } from 'node:events';
import { hasCode, messageOf } from '../../../services/base/errors.ts';
import { pause } from '../../../services/base/pause.ts';
import { within } from '../../../services/base/within.ts';
import { listTubos, type RegisteredTubo } from '../../../services/fuxi/list-tubos.ts';
import type { LogCursor, LogPiece, TailRequest } from '../../../services/fuxi/log-contract.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { tuboOf } from '../../operations/attempt-logs.ts';
import { CopyMerger } from './merge-copies.ts';

/** A Tubo that stops waits for its open calls, so a long poll delays it by this much. */
const WAIT_MS = 2_000;
/** The time for an answer beyond the wait. It is what a hung node adds to the end of a command. */
const ANSWER_MS = 4_000;
const RETRY_MS = 1_000;
const LIST_NODES_MS = 2_000;
/** The pauses between requests bound a reader's load on a node. The long one is for output that is skipped anyway. */
const PAUSE_MS = { shown: 50, skipped: 500 };

export interface NodePiece extends Omit<LogPiece, 'bytes' | 'ranOn'> {
  /** Where the attempt ran. */
  node: string;
  bytes: Buffer;
}

export interface TailOptions {
  /** Called for each request. */
  select(): Pick<TailRequest, 'runId' | 'task' | 'instance' | 'bytesMax' | 'skip'>;
  /** The node gets no request until this returns. */
  onPieces(pieces: NodePiece[]): Promise<void>;
  /** Called once for each outage. */
  warn(text: string): void;
  /** Aborts when the run has ended. The logs are then read to their ends. */
  ended: AbortSignal;
  signal: AbortSignal;
}

interface TailedNode extends RegisteredTubo {
  isRegistered(): boolean;
  onLeft(): void;
  merger: CopyMerger;
}

export const isRefusal = (error: unknown): boolean => hasCode(error, 'PermissionDenied', 'Unauthenticated');

/** Errors: PermissionDenied, Unauthenticated. */
export async function tailNodes(connection: ClusterConnection, options: TailOptions): Promise<void> {
  const failed = new AbortController();
  const signal = AbortSignal.any([options.signal, failed.signal]);
  const over = AbortSignal.any([signal, options.ended]);
  setMaxListeners(0, signal); // each node adds a listener
  const tails = new Map<string, Promise<void>>();
  const merger = new CopyMerger();
  let registered: RegisteredTubo[] | undefined;
  for (let isLast = false; !isLast && !signal.aborted; await pause(LIST_NODES_MS, over)) {
    isLast = over.aborted;
    try {
      registered = await within(ANSWER_MS, listTubos(connection.nuwa));
    } catch (error) {
      if (isRefusal(error) || (isLast && !registered)) failed.abort(error);
    }
    for (const tubo of (registered ?? []).filter(({ node }) => !tails.has(node))) {
      const isRegistered = (): boolean => registered!.some(({ node }) => node === tubo.node);
      // Another compute host may take the name.
      const onLeft = (): void => void tails.delete(tubo.node);
      const tail = tailNode(connection, { ...tubo, isRegistered, onLeft, merger }, { ...options, signal });
      tails.set(
        tubo.node,
        tail.catch((error) => failed.abort(error)),
      );
    }
  }
  await Promise.all(tails.values());
  if (failed.signal.aborted) throw failed.signal.reason;
}

async function tailNode(
  connection: ClusterConnection,
  { node, isCompute, isRegistered, onLeft, merger }: TailedNode,
  { select, onPieces, warn, ended, signal }: TailOptions,
): Promise<void> {
  const tubo = tuboOf(connection, node);
  const over = AbortSignal.any([signal, ended]);
  let cursor: LogCursor | undefined;
  let isSilent = false;
  while (!signal.aborted) {
    const isLast = ended.aborted;
    const request = { ...select(), cursor, waitMs: isLast ? 0 : WAIT_MS };
    const timeoutMs = isLast && !isRegistered() ? RETRY_MS : request.waitMs + ANSWER_MS;
    const reply = await tubo.tail(request, { signal: isLast ? signal : over, timeoutMs }).catch((error: unknown) => ({ error }));
    if ('error' in reply) {
      if (isRefusal(reply.error)) throw reply.error;
      if (signal.aborted || isLast !== ended.aborted) continue;
      if (isCompute && (isLast || !isRegistered())) {
        if (cursor?.open.length) warn(`${node} has left; the last output of the attempts that were running there may be missing`);
        return onLeft();
      }
      if (isLast) return warn(`no answer from ${node}, so output may be missing (${messageOf(reply.error)})`);
      if (!isSilent && !isCompute) warn(`no answer from ${node}; its output follows when it is back`);
      isSilent = true;
      await pause(RETRY_MS, over);
      continue;
    }
    const { body, attachment } = reply;
    [cursor, isSilent] = [body.cursor, false];
    let offset = 0;
    const pieces = body.pieces.flatMap(({ ranOn, ...listed }) => {
      const piece = { ...listed, node: ranOn ?? node, bytes: attachment.subarray(offset, (offset += listed.bytes)) };
      return isCompute || ranOn !== undefined ? (merger.take(node, piece) ?? []) : piece;
    });
    await onPieces(pieces);
    if (body.hasMore) continue;
    if (isLast) return;
    await pause(body.pieces.some(({ skippedBytes }) => skippedBytes > 0) ? PAUSE_MS.skipped : PAUSE_MS.shown, over);
  }
}
