import { tryOr } from '../base/errors.ts';
import type { Logger } from '../base/log.ts';
import { keepFollowing } from '../nuwa/client.ts';
import type { NuwaClient } from '../nuwa/contract.ts';

/**
 * Mirrors the children of a directory in Nuwa in a map until the signal aborts: each name with its parsed JSON value, or undefined if that is
 * invalid. While Nuwa is unreachable, the last known state is kept. Resolves when the first list is loaded.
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
    onUpdate(update) {
      if (update.kind === 'snapshot') {
        children.clear();
        for (const node of update.nodes) children.set(nameOf(node), jsonOf(node.value));
      } else if (update.event.kind === 'deleted') {
        onGone?.(children.get(nameOf(update.event)));
        children.delete(nameOf(update.event));
      } else children.set(nameOf(update.event), jsonOf(update.event.value!));
    },
  });
  return children;
}

function jsonOf(bytes: Uint8Array): unknown {
  return tryOr(() => JSON.parse(Buffer.from(bytes).toString('utf8')), undefined);
}
