import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import type { FollowUpdate, NuwaClient } from '../contract.ts';

interface FollowingOptions {
  recursive?: boolean;
  /** Also reports the node at `path` itself. @default false */
  withSelf?: boolean;
  signal: AbortSignal;
  onUpdate(changes: FollowUpdate): void;
}

/**
 * Follows the children of a directory, or with `recursive` all nodes below it, in the background, and calls `onUpdate` with the first snapshot and
 * all later changes. `follow` handles outages and compaction. A permanent error, such as BadPath or an error of `onUpdate`, ends the watch. The error
 * goes to `onError`; without that, it is thrown if it comes before the first snapshot, and logged if it comes later.
 * @returns after `onUpdate` has handled the first snapshot, or the watch has ended; `ended` resolves when the watch has ended.
 */
export function keepFollowing(
  nuwa: Pick<NuwaClient, 'follow'>,
  path: string,
  options: FollowingOptions & ({ log: Logger } | { onError(error: unknown): void }),
): Promise<{ ended: Promise<void> }> {
  const { recursive = false, withSelf = false, signal, onUpdate } = options;
  return new Promise((resolve, reject) => {
    let hasSnapshot = false;
    const consume = async (): Promise<void> => {
      const followed = nuwa.follow(path, { recursive, signal });
      for await (const changes of withSelf ? followed : childrenOnly(followed, path)) {
        onUpdate(changes);
        hasSnapshot = true;
        resolve({ ended });
      }
    };
    const ended: Promise<void> = consume()
      .catch((error: unknown) => {
        if ('onError' in options) options.onError(error);
        else if (hasSnapshot) options.log.error({ path, error: messageOf(error) }, 'nuwa.following.ended');
        else reject(error);
      })
      .then(() => resolve({ ended }));
  });
}

/** Removes the directory itself from the snapshots and events. */
export async function* childrenOnly(followed: AsyncIterable<FollowUpdate>, path: string): AsyncGenerator<FollowUpdate, undefined> {
  for await (const changes of followed) {
    if (changes.kind === 'snapshot') yield { ...changes, nodes: changes.nodes.filter((node) => node.path !== path) };
    else if (changes.event.path !== path) yield changes;
  }
}
