import { escapePath } from '../../../base/escape-segment.ts';
import { ResourceNameCache } from '../../../base/resource-name-cache.ts';
import { NuwaError } from '../../error-contract.ts';
import { isUnder, parsePath } from './path.ts';

export const ZHONGKUI_PATH = '/zhongkui';

/**
 * The resource that a request accesses, for authorization: `nuwa://<cluster>/<path>`. Errors: BadPath, as in the operations.
 *
 * Data of Zhongkui below `/zhongkui` is `zhongkui://<cluster>/<path>` instead, so that a right on the whole tree covers neither the revocations
 * nor the keys there.
 */
export function pathResource({ path }: { path: string }, cluster: string): string {
  return resourceCache.of(path, cluster) ?? formatResource(escapeValidPath(path), cluster);
}

const resourceCache = new ResourceNameCache(formatResource);

/** `path` is already escaped; names of Zhongkui's data need no escaping. */
function formatResource(path: string, cluster: string): string {
  if (!isUnder(path, ZHONGKUI_PATH, true)) return `nuwa://${cluster}${path}`;
  return `zhongkui://${cluster}${path.slice(ZHONGKUI_PATH.length) || '/'}`;
}

function escapeValidPath(path: string): string {
  const { problem } = parsePath(path);
  if (problem !== undefined) throw new NuwaError('BadPath', `${path}: ${problem}`);
  return escapePath(path);
}

/** The resource of a new node. A sequential node's counter is not known yet, so a placeholder digit stands for it. */
export function newNodeResource({ path, sequential }: { path: string; sequential?: boolean | undefined }, cluster: string): string {
  return pathResource({ path: sequential ? `${path}0` : path }, cluster);
}

type Operation = { kind: string; path: string; sequential?: boolean | undefined };

/** The resources of a transaction's operations. Even a `check` needs write access, because its result reveals something about the node. */
export function operationResources(operations: readonly Operation[], cluster: string): string[] {
  return operations.map((operation) => newNodeResource(operation, cluster));
}
