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
  { recursive = false, signal, log, take }: { recursive?: boolean; signal: AbortSignal; log: Logger; take(news: Followed): void },
): Promise<{ ended: Promise<void> }> {
  const news = childrenOnly(nuwa.follow(path, { recursive, signal }), path);
  const first = await news.next();
  if (first.done) return { ended: Promise.resolve() };
  take(first.value);
  const goOn = async (): Promise<void> => {
    for await (const next of news) take(next);
  };
  const ended = goOn().catch((error: unknown) => log.error({ path, error: messageOf(error) }, 'nuwa.following.ended'));
  return { ended };
}

/** Removes the directory itself from the snapshots and events. */
export async function* childrenOnly(followed: AsyncIterable<Followed>, path: string): AsyncGenerator<Followed, undefined> {
  for await (const news of followed) {
    if (news.kind === 'snapshot') yield { ...news, nodes: news.nodes.filter((node) => node.path !== path) };
    else if (news.event.path !== path) yield news;
  }
}
