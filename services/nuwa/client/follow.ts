import { backoffMs } from '../../base/backoff.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import { systemRandom } from '../../base/random.ts';
import { CompactedError, type FollowUpdate, NuwaError, type NuwaEvent } from '../contract.ts';
import { childPath } from '../core/tree/path.ts';
import { isRefusal } from './rpc.ts';
import type { Depth } from './snapshot.ts';
import type { Watches } from './watches.ts';

/**
 * Yields a snapshot of a directory and then its changes, so that a simple loop can keep a copy of it up to date. If changes were missed, a new
 * snapshot follows. While no server answers, nothing is yielded and the copy stays as it is.
 *
 * A snapshot is read in several calls, so it may already contain a change that happened meanwhile. The event of that change comes later, and would
 * briefly set the copy back. So an event is skipped if the node's `modifyRevision` shows that the snapshot contains the change.
 *
 * If the caller has no permission, the first snapshot fails with an error, because waiting would look like an outage. After the first snapshot,
 * permission errors are retried, since the process may just be replacing an old token. Errors: BadPath, PermissionDenied, Unauthenticated.
 */
export async function* followNodes(options: {
  watches: Watches;
  path: string;
  recursive: boolean;
  signal?: AbortSignal;
  log: Logger;
}): AsyncGenerator<FollowUpdate, undefined> {
  const { watches, path, recursive, signal, log } = options;
  const isDone = (): boolean => signal?.aborted === true || watches.closed;
  const depth: Depth = recursive ? 'all' : 'children';
  const inScope = recursive ? () => true : childOf(path);
  let lastRevision: number | undefined;
  let seen: SeenNodes | undefined;
  for (let failures = 0; !isDone(); ) {
    try {
      if (lastRevision === undefined) {
        const snapshot = await watches.snapshot(path, depth);
        if (isDone()) return;
        lastRevision = snapshot.revision;
        seen = new SeenNodes(snapshot);
        yield { kind: 'snapshot', nodes: snapshot.nodes, revision: lastRevision };
      }
      for await (const event of watches.watch(path, { recursive: true, afterRevision: lastRevision, signal, depth })) {
        lastRevision = event.revision;
        failures = 0;
        if (seen && event.revision > seen.readTo) seen = undefined;
        if (inScope(event.path) && !seen?.has(event)) yield { kind: 'event', event };
      }
      return;
    } catch (error) {
      if (isDone()) return;
      if (error instanceof CompactedError) {
        log.warn({ path, ...error.details }, 'nuwa.follow.compacted');
        lastRevision = error.snapshot.revision;
        seen = new SeenNodes(error.snapshot);
        yield { kind: 'snapshot', nodes: error.snapshot.nodes, revision: lastRevision };
      } else if (error instanceof NuwaError || (lastRevision === undefined && isRefusal(error))) {
        throw error; // permanent, such as an invalid path
      } else {
        log.warn({ path, err: error }, 'nuwa.follow.failed');
        await pause(backoffMs(++failures, systemRandom), signal ?? watches.closing);
      }
    }
  }
}

/** Knows which changes a snapshot already contains. Its pages were read between the revisions `revision` and `readTo`. */
class SeenNodes {
  readonly readTo: number;
  readonly #modifyRevisions = new Map<string, number>();

  constructor({ nodes, readTo, revision }: CompactedError['snapshot']) {
    this.readTo = readTo;
    if (readTo > revision) for (const node of nodes) this.#modifyRevisions.set(node.path, node.modifyRevision);
  }

  has(event: NuwaEvent): boolean {
    return event.revision <= (this.#modifyRevisions.get(event.path) ?? 0);
  }
}

/** Returns a test for whether a path is the directory or one of its children. */
function childOf(directory: string): (path: string) => boolean {
  const prefix = childPath(directory, '');
  return (path) => path === directory || !path.includes('/', prefix.length);
}
