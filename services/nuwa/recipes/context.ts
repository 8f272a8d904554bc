import { backoffMs } from '../../base/backoff.ts';
import { hasCode, ignoreCodes } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import { systemRandom } from '../../base/random.ts';
import { listAllChildren } from '../client/list.ts';
import { isOutage, type NuwaRpc } from '../client/rpc.ts';
import type { ClientSession } from '../client/session-keeper.ts';
import type { Sessions } from '../client/sessions.ts';
import type { Watches } from '../client/watches.ts';
import { CompactedError, NuwaError, type NuwaEvent, type NuwaNode } from '../contract.ts';
import type { RequestId } from '../core/tree/command.ts';

/** The parts of the Nuwa client that recipes (locks, elections, barriers and sequences, built on the tree's basic operations) use. */
export interface RecipeContext {
  readonly rpc: NuwaRpc;
  readonly sessions: Sessions;
  /** The session that owns the recipe's nodes. The recipe ends with it. */
  readonly session: ClientSession;
  readonly watches: Watches;
  readonly log: Logger;
}

/** Runs a change in our session and retries it until there is a reply, so that we never own a node without knowing. Errors: NoSession. */
export function writeInSession<T>(context: RecipeContext, call: (id: RequestId) => Promise<T>): Promise<T> {
  return context.session.writeUntilAnswered(call);
}

/** Deletes a node. Succeeds if it no longer exists. */
export async function removeInSession(context: RecipeContext, path: string): Promise<void> {
  await writeInSession(context, (id) => context.rpc.delete({ ...id, path })).catch(ignoreCodes('NoNode', 'NoSession'));
}

/** Creates the parent of a recipe's nodes as a container node, which is deleted automatically some time after its last child. */
export async function ensureContainerNode(context: RecipeContext, path: string): Promise<void> {
  const make = (id: RequestId) => context.rpc.create({ ...id, path, value: new Uint8Array(), container: true, parents: true });
  await writeInSession(context, make).catch(ignoreCodes('NodeExists'));
}

/**
 * Lists all children; none if the directory does not exist. Retries until a server answers. A large directory is read in pages, so the result may
 * include a child that was deleted after `revision`, or one that was created after it (with a higher `createRevision`).
 */
export async function childrenOf(
  context: RecipeContext,
  path: string,
  cancellation: AbortSignal,
): Promise<{ children: NuwaNode[]; revision: number }> {
  for (let tries = 1; ; tries++) {
    cancellation.throwIfAborted();
    try {
      return await listAllChildren(context.rpc, path, cancellation);
    } catch (error) {
      if (hasCode(error, 'NoNode')) return { children: [], revision: Number(error.details.revision) };
      if (!isOutage(error) && !cancellation.aborted) throw error;
    }
    await pause(backoffMs(tries, systemRandom, { maxMs: 1_000 }), cancellation);
  }
}

/** Waits for the next deletion of the node after this revision. Rejects if `cancellation` aborts. */
export async function untilDeleted(context: RecipeContext, path: string, afterRevision: number, cancellation: AbortSignal): Promise<void> {
  // If events were missed, a snapshot decides: the node was deleted if it is absent, or was created again later.
  await untilEvent(context, path, 'deleted', afterRevision, cancellation, (nodes) =>
    nodes.every(({ createRevision }) => createRevision > afterRevision),
  );
}

/** Waits until the node was created after this revision. It may be deleted again by then, so the caller must check. */
export async function untilCreated(context: RecipeContext, path: string, afterRevision: number, cancellation: AbortSignal): Promise<void> {
  await untilEvent(context, path, 'created', afterRevision, cancellation, () => true);
}

async function untilEvent(
  context: RecipeContext,
  path: string,
  wanted: NuwaEvent['kind'],
  afterRevision: number,
  cancellation: AbortSignal,
  hasHappened: (nodes: readonly NuwaNode[]) => boolean,
): Promise<void> {
  for (let position = afterRevision; ; ) {
    try {
      for await (const { kind } of context.watches.watch(path, { afterRevision: position, signal: cancellation }))
        if (kind === wanted) return;
      cancellation.throwIfAborted();
      throw new NuwaError('NoSession', 'the client was closed');
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error;
      if (hasHappened(error.snapshot.nodes)) return;
      position = error.snapshot.revision;
    }
  }
}

/** Calls `work` with a signal that aborts when the session ends or the caller's signal aborts. Leaves no listeners behind on either. */
export async function withinSession<T>(
  context: RecipeContext,
  signal: AbortSignal | undefined,
  work: (cancellation: AbortSignal) => Promise<T>,
): Promise<T> {
  const cancellation = new AbortController();
  const sources = [context.session.ended, ...(signal ? [signal] : [])];
  const stops = sources.map((source) => {
    const abort = (): void => cancellation.abort(source.reason);
    source.addEventListener('abort', abort);
    if (source.aborted) abort();
    return () => source.removeEventListener('abort', abort);
  });
  try {
    cancellation.signal.throwIfAborted();
    return await work(cancellation.signal);
  } finally {
    for (const stop of stops) stop();
  }
}

/** Resolves like `promise`, unless the signal aborts first. A later result of the promise is passed to `onLate`. */
export function orAbort<T>(promise: Promise<T>, signal: AbortSignal, onLate: (value: T) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    let settled = false;
    const settle = (how: () => void): void => {
      signal.removeEventListener('abort', abort);
      settled = true;
      how();
    };
    const abort = (): void => settle(() => reject(signal.reason));
    signal.addEventListener('abort', abort);
    promise.then(
      (value) => (settled ? onLate(value) : settle(() => resolve(value))),
      (error) => settled || settle(() => reject(error)),
    );
    if (signal.aborted) abort();
  });
}
