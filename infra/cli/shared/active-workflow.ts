import { ignoreCodes } from '../../../services/base/errors.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { queryProgress } from '../../temporal/follow-workflow.ts';
import { isRunning } from '../../temporal/running-workflows.ts';

export interface ActiveWorkflow {
  workflowId: string;
  step: string | undefined;
}

/** The workflow that is changing a database or guest, with its current step: the holder of the resource's lock in Nuwa, if still running. */
export async function activeWorkflow({ nuwa }: ClusterConnection, lockPath: string, dir: string): Promise<ActiveWorkflow | undefined> {
  const lock = await nuwa.get(lockPath).catch(ignoreCodes('NoNode'));
  if (!lock) return undefined;
  const { workflowId, runId } = JSON.parse(Buffer.from(lock.value).toString()) as { workflowId: string; runId: string };
  return await withTemporal(dir, async (client) => {
    if (!(await isRunning(client, workflowId, runId))) return undefined;
    return { workflowId, step: (await queryProgress<{ steps: string[] }>(client.workflow.getHandle(workflowId, runId)))?.steps.at(-1) };
  });
}
