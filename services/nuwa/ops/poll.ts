import type { ServiceHandlers } from '../../kuafu/contract.ts';
import { NuwaError, type nuwaService } from '../contract.ts';
import type { EventBatch } from '../core/tree/event-ring.ts';
import { parsePath } from '../core/tree/path.ts';
import { groupUnreachableError, type NuwaContext, readTree } from './context.ts';
import { readableBelow } from './readable-below.ts';

const BATCH_BYTES_MAX = 4 * 1024 * 1024;
/** The reply must be sent before the caller's deadline. */
const MARGIN_MS = 200;

/**
 * The long poll behind watches, answered from this server's state, which may lag behind others. If a watcher has seen a later revision elsewhere, the
 * poll waits until this server has reached it. A server that is cut off from its group returns an error, so that the watcher moves to another.
 * `events.reaches` tells whether all changes after a revision are still buffered.
 */
export function pollHandler(nuwa: NuwaContext): ServiceHandlers<typeof nuwaService>['poll'] {
  const { group, watchers } = nuwa;
  return async ({ path, recursive, afterRevision, waitMs }, context) => {
    const { caller } = context;
    const { problem } = parsePath(path);
    if (problem) throw new NuwaError('BadPath', `${path}: ${problem}`);
    if (afterRevision === undefined) return { events: [], revision: group.events.revision };
    if (!group.events.reaches(afterRevision)) {
      throw new NuwaError('Compacted', `changes after revision ${afterRevision} are no longer kept`, {
        details: { oldestRevision: group.events.oldestRevision },
      });
    }
    if (afterRevision > group.events.revision) await readTree(nuwa, false, ({ revision }) => assertReached(revision, afterRevision));
    const readable = ({ events, revision }: EventBatch): EventBatch => {
      // The token may have ended during the wait. The next poll is then refused, or gets these events with a new token.
      if (caller.ended() !== undefined) return { events: [], revision: afterRevision };
      return { events: readableBelow(path, events, caller, nuwa.cluster), revision };
    };
    const immediate = group.events.after(afterRevision, path, recursive, BATCH_BYTES_MAX);
    if (immediate.events.length > 0) return readable(immediate);
    if (group.isCutOff) throw groupUnreachableError(group);
    const waitedMs = Math.max(0, Math.min(waitMs, context.remainingMs() - MARGIN_MS));
    const unchangedTo = await watchers.wait(path, recursive, waitedMs, context.signal);
    // The buffer of recent events may have dropped changes of other paths meanwhile, which do not matter here.
    const fromRevision = Math.max(immediate.revision, Math.min(unchangedTo, group.events.revision));
    // If more changes arrived at once than that buffer can keep, the caller learns that with its next poll.
    const afterWait = group.events.reaches(fromRevision) ? group.events.after(fromRevision, path, recursive, BATCH_BYTES_MAX) : immediate;
    if (afterWait.events.length === 0 && group.isCutOff) throw groupUnreachableError(group);
    return readable(afterWait);
  };
}

/**
 * A revision that this Raft group has not reached comes from another group, or from this one before it was restored from a backup. Waiting for it
 * would skip changes that the watcher has not seen. Errors: Compacted, so that the watcher starts again with a snapshot.
 */
function assertReached(revision: number, afterRevision: number): void {
  if (afterRevision <= revision) return;
  throw new NuwaError('Compacted', `revision ${afterRevision} does not belong to this group, which is at ${revision}`, {
    details: { revision },
  });
}
