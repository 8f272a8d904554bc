import type { WorkflowPort } from '../contract.ts';
import type { TaskMasterRun } from '../core/pool/state.ts';

/** All workflow runs that can have TaskMasters now: each `fuxiTask`, and each running `fuxiJob`, since a small job runs its TaskMasters itself. */
export async function runsWithTaskMasters(workflows: WorkflowPort): Promise<TaskMasterRun[]> {
  const runs = await Promise.all([workflows.listRunning('fuxiTask'), workflows.listRunning('fuxiJob', 'running')]);
  return runs.flat().map(({ workflowId, runId }) => ({ taskWorkflowId: workflowId, taskRunId: runId }));
}
