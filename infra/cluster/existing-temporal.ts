import { hostname } from 'node:os';
import { messageOf } from '../../services/base/errors.ts';
import { processStartTime } from '../../services/base/process.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import type { TemporalConfig } from '../../services/roles/config-contract.ts';
import { ClusterError } from '../errors.ts';

/** temporal.api.enums.v1.TaskQueueType */
const WORKFLOW_QUEUE = 1;
const OWN_SERVER_HINT = 'unset TEMPORAL_ADDRESS, TEMPORAL_PROFILE and TEMPORAL_CONFIG_FILE to start a separate Temporal server';

/** A live worker polls at least once a minute, but Temporal still lists it for some minutes after it has exited. */
const POLL_AGE_MS_MAX = 90_000;

/**
 * At a start with an external Temporal server, refuses a namespace that another cluster uses. Otherwise the two clusters would take each other's
 * jobs, without having the data for them. This usually happens when TEMPORAL_ADDRESS was exported for another command.
 *
 * Workers are identified as `<pid>@<host>`, so local ones can be checked for liveness. Workers on other hosts count only at a cluster's first use of
 * this server: later, they may be this cluster's own, under a container's former host name. Errors: BadConfig, also if nothing answers.
 */
export async function checkExistingTemporal(config: TemporalConfig, { isFirstUse = false } = {}): Promise<void> {
  const { address, namespace } = config;
  // Imported lazily, because the Temporal client is slow to load.
  const { connectClient } = await import('../temporal/connect.ts');
  const { connection } = await connectClient(config).catch((cause) => {
    throw new ClusterError('BadConfig', `${messageOf(cause)}; ${OWN_SERVER_HINT}`, { cause });
  });
  try {
    const taskQueue = { name: FEITIAN_QUEUE };
    const { pollers } = await connection.workflowService.describeTaskQueue({ namespace, taskQueue, taskQueueType: WORKFLOW_QUEUE });
    for (const { identity, lastAccessTime } of pollers) {
      const [pid, host] = (identity ?? '').split('@');
      const isHere = host === hostname();
      const agoMs = Date.now() - Number(lastAccessTime?.seconds ?? 0) * 1000;
      if (isHere ? !(await processStartTime(Number(pid))) : !isFirstUse || agoMs > POLL_AGE_MS_MAX) continue;
      const where = isHere ? `on this host (process ${pid})` : `(worker ${identity})`;
      const conflict = `another cluster ${where} uses namespace ${namespace} at ${address}`;
      throw new ClusterError('BadConfig', `${conflict}; ${OWN_SERVER_HINT}, or set TEMPORAL_NAMESPACE to another`);
    }
  } finally {
    await connection.close();
  }
}
