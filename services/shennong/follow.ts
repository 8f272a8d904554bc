import { tryOr } from '../base/errors.ts';
import type { Logger } from '../base/log.ts';
import { keepFollowing } from '../nuwa/client.ts';
import type { NuwaClient } from '../nuwa/contract.ts';

/**
 * Keeps a current copy of the children of a directory in Nuwa until the signal aborts. It maps each name to its value as JSON, or to undefined if that is not
 * valid. While Nuwa is unreachable, the last known state is kept.
 *
 * @returns when the first list is loaded.
 */
export async function followChildren(
  nuwa: NuwaClient,
  path: string,
  { log, signal, onGone }: { log: Logger; signal: AbortSignal; onGone?(value: unknown): void },
): Promise<ReadonlyMap<string, unknown>> {
  const children = new Map<string, unknown>();
  const nameOf = (child: { path: string }): string => child.path.slice(path.length + 1);
  await keepFollowing(nuwa, path, {
    signal,
    log,
    take(news) {
      if (news.kind === 'snapshot') {
        children.clear();
        for (const node of news.nodes) children.set(nameOf(node), jsonOf(node.value));
      } else if (news.event.kind === 'deleted') {
        onGone?.(children.get(nameOf(news.event)));
        children.delete(nameOf(news.event));
      } else children.set(nameOf(news.event), jsonOf(news.event.value!));
    },
  });
  return children;
}

function jsonOf(bytes: Uint8Array): unknown {
  return tryOr(() => JSON.parse(Buffer.from(bytes).toString('utf8')), undefined);
}
