/**
 * The key from which the secrets of all access keys are derived. It is a value in Nuwa, so each backup contains it. ZooKeeper clients see nothing
 * below `/zhongkui`, and a Feitian process may read it only if its role has the right (`rights` in its `role.ts`).
 */
import type { Logger } from '../base/log.ts';
import { ensureSharedKey, keepFollowing, replaceSharedKey } from '../nuwa/client.ts';
import type { NuwaClient } from '../nuwa/contract.ts';

export const CLUSTER_KEY_PATH = '/zhongkui/s3-key';

/** Returns the current key. Keep nothing that is derived from it, because it can be replaced at any time. */
export type ClusterKey = () => Buffer;

export const ensureClusterKey = (nuwa: Pick<NuwaClient, 'get' | 'create'>): Promise<Buffer> => ensureSharedKey(nuwa, CLUSTER_KEY_PATH);

/** Gives every access key a new secret. Their ids and rights stay. */
export const replaceClusterKey = (nuwa: Pick<NuwaClient, 'get' | 'create' | 'set'>): Promise<Buffer> =>
  replaceSharedKey(nuwa, CLUSTER_KEY_PATH);

/** Keeps a copy of the key up to date, until the cleanup runs. */
export async function followClusterKey(
  nuwa: Pick<NuwaClient, 'get' | 'create' | 'follow'>,
  addCleanup: (stop: () => void) => void,
  log: Logger,
): Promise<ClusterKey> {
  let key = await ensureClusterKey(nuwa);
  const stopping = new AbortController();
  addCleanup(() => stopping.abort());
  await keepFollowing(nuwa, CLUSTER_KEY_PATH, {
    withSelf: true,
    signal: stopping.signal,
    log,
    onUpdate(update) {
      const nodes = update.kind === 'snapshot' ? update.nodes : [update.event];
      const value = nodes.find(({ path }) => path === CLUSTER_KEY_PATH)?.value;
      if (value) key = Buffer.from(Buffer.from(value).toString(), 'base64url');
    },
  });
  return () => key;
}
