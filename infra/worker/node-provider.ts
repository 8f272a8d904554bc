import { ApplicationFailure } from '@temporalio/activity';
import type { NodeProvider } from '../../activities/dayu/node-services.ts';
import { markLeaving } from '../../services/hosts/membership.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import { type ControlRequestInput, callLauncher } from '../cluster/control.ts';
import { clusterLayoutOf } from '../directory/layout.ts';
import { type ClusterCode, ClusterError } from '../errors.ts';
import { exists } from '../exists.ts';

/** Transient errors, after which the activity is retried. */
const RETRYABLE_CODES: readonly ClusterCode[] = ['NotRunning', 'Leftovers'];

/**
 * Adds and removes nodes for Dayu's activities. In a local cluster (directory `dir`) the launcher does this through its control socket; in other
 * clusters an operator does. If the launcher is dead, the activity is retried until it is back, because nothing else can start nodes.
 */
export function createNodeProvider(dir: string | undefined): NodeProvider {
  const layout = dir === undefined ? undefined : clusterLayoutOf(dir);
  /** @returns false if there is no local cluster */
  const ask = async (request: ControlRequestInput): Promise<boolean> => {
    if (!layout || !(await exists(layout.recordFile))) return false;
    try {
      await callLauncher(layout.controlSocket, request);
      return true;
    } catch (error) {
      if (!(error instanceof ClusterError) || RETRYABLE_CODES.includes(error.code)) throw error;
      throw ApplicationFailure.create({ nonRetryable: true, type: error.code, message: error.reason, cause: error });
    }
  };
  return {
    add: async ({ id, rack }) => ((await ask({ method: 'addNode', id, rack })) ? 'launcher' : 'manual'),
    remove: async (id) => ((await ask({ method: 'removeNode', id })) ? 'launcher' : 'manual'),
    deleteData: async (id) => void (await ask({ method: 'removeNode', id, deleteData: true })),
  };
}

/** In a cluster of hosts, a node comes and goes with its host. A removed host keeps its files. */
export function createHostNodeProvider(nuwa: NuwaClient): NodeProvider {
  return {
    add: async () => 'manual',
    remove: (id) => markLeaving(nuwa, id).then(() => 'launcher'),
    deleteData: async () => {},
  };
}
