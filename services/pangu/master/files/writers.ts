import { hasCode } from '../../../base/errors.ts';
import type { Logger } from '../../../base/log.ts';
import { ensureNode, keepFollowing } from '../../../nuwa/client.ts';
import type { NuwaClient } from '../../../nuwa/contract.ts';
import { WRITERS_PATH } from '../../write-contract.ts';
import type { Writers } from './lease.ts';

export interface WatchedWriters extends Writers {
  /** Whether the writer is in the local copy of Nuwa's list, which may be outdated. */
  seen(writer: string): boolean;
  /** Called when a writer has ended, or may have. */
  onGone(listener: () => void): void;
  stop(): void;
}

/**
 * Watches the clients that are writing files; each has an ephemeral entry in Nuwa. The local list only tells which writers to check: whether one has
 * ended is always confirmed by Nuwa itself.
 */
export async function watchWriters(nuwa: NuwaClient, log: Logger): Promise<WatchedWriters> {
  const present = new Set<string>();
  const stopping = new AbortController();
  let listener = (): void => {};
  const idOf = (path: string): string => path.slice(WRITERS_PATH.length + 1);
  await ensureNode(nuwa, WRITERS_PATH);
  await keepFollowing(nuwa, WRITERS_PATH, {
    signal: stopping.signal,
    log,
    onUpdate(update) {
      if (update.kind === 'snapshot') {
        present.clear();
        for (const { path } of update.nodes) present.add(idOf(path));
        listener();
      } else if (update.event.kind === 'deleted') {
        present.delete(idOf(update.event.path));
        listener();
      } else {
        present.add(idOf(update.event.path));
      }
    },
  });
  return {
    seen: (writer) => present.has(writer),
    isGone: (writer) =>
      nuwa.get(`${WRITERS_PATH}/${writer}`).then(
        () => false,
        (error) => {
          if (hasCode(error, 'NoNode')) return true;
          throw error;
        },
      ),
    onGone: (callback) => {
      listener = callback;
    },
    stop: () => stopping.abort(),
  };
}
