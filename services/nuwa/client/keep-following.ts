import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import type { Followed, NuwaClient } from '../contract.ts';

/**
 * Follows the children of a directory, or with `recursive` all nodes below it, in the background, and calls `take` with the first snapshot and all
 * later changes.
 *
 * @returns after `take` has handled the first snapshot, or the signal aborted; `ended` resolves when the watch has ended. Errors: BadPath, and errors
 * of `take` for the first snapshot. Later errors of `take` are logged and end the watch.
 */
export async function keepFollowing(
  nuwa: Pick<NuwaClient, 'follow'>,
  path: string,
  { recursive = false, signal, log, take }: { recursive?: boolean; signal: AbortSignal; log: Logger; take(changes: Followed): void },
): Promise<{ ended: Promise<void> }> {
  const changes = childrenOnly(nuwa.follow(path, { recursive, signal }), path);
  const first = await changes.next();
  if (first.done) return { ended: Promise.resolve() };
  take(first.value);
  const consumeRest = async (): Promise<void> => {
    for await (const next of changes) take(next);
  };
  const ended = consumeRest().catch((error: unknown) => log.error({ path, error: messageOf(error) }, 'nuwa.following.ended'));
  return { ended };
}

/** Removes the directory itself from the snapshots and events. */
export async function* childrenOnly(followed: AsyncIterable<Followed>, path: string): AsyncGenerator<Followed, undefined> {
  for await (const changes of followed) {
    if (changes.kind === 'snapshot') yield { ...changes, nodes: changes.nodes.filter((node) => node.path !== path) };
    else if (changes.event.path !== path) yield changes;
  }
}
