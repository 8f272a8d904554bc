import { SHRINK_LOCK_PATH } from '../../services/dayu/nodes-contract.ts';
import { type Holder, releaseRunLock } from '../run-lock.ts';
import type { NodeServices } from './node-services.ts';

/** Last step of a shrink (removing nodes from the cluster): releases its lock, so that another shrink can start. Idempotent. */
export function createEndShrink(services: Pick<NodeServices, 'nuwa'>) {
  return async function endShrink({ holder }: { holder: Holder }): Promise<void> {
    await releaseRunLock(services, SHRINK_LOCK_PATH, holder);
  };
}
