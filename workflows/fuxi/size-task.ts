/** Sizes a stage just before it runs, and tells the user about sizes that the document did not choose. */
import { workflowInfo } from '@temporalio/workflow';
import { formatBytes, quantity } from '../../services/base/units.ts';
import type { QueryProgram, TaskInput } from '../../services/fuxi/contract.ts';
import { encodeProgram } from '../../services/fuxi/core/document/encoding.ts';
import { allowsParts, type Task } from '../../services/fuxi/core/document/job.ts';
import type { PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { startResources } from '../../services/fuxi/core/plan/start-resources.ts';
import type { TaskProgress } from '../../services/fuxi/progress-contract.ts';
import { jobActivities, PLAN_OPTIONS } from './job-activities.ts';
import { inputOf } from './task-master-input.ts';
import type { TaskMasters } from './task-masters.ts';

const activities = jobActivities(PLAN_OPTIONS);

/** One instance needs several seconds to write this. */
const LARGE_FILE_BYTES = 64 << 20;

export async function sizeByInput(run: PlannedRun, masters: TaskMasters, task: Task): Promise<void> {
  const { from } = inputOf(run, task) as TaskInput & { kind: 'shuffle' };
  const request = {
    runId: workflowInfo().runId,
    program: encodeProgram(task.program as QueryProgram),
    resources: startResources(task, run.planned),
    from,
  };
  const { sized, decisions } = await activities.sizeStage.executeWithOptions({ summary: `plan ${task.name}: its instances` }, [request]);
  for (const { rule, because } of decisions) run.state.note(task.name, rule, because, Date.now());
  if (sized) run.addPlan({ tasks: { [task.name]: { ...run.planned.tasks[task.name]!, facts: undefined, ...sized } } }, Date.now());
  // The stage before has left its containers to the first exchange of this one, which a child workflow can't take over.
  if (!run.runsInline(task.name) && masters.holdsIdleContainers) masters.releaseContainers();
}

export function explainResources({ planned, state }: PlannedRun, task: Task): void {
  const { size, skipping } = planned.tasks[task.name]!;
  const { cpu, memoryMiB } = startResources(task, planned);
  if (memoryMiB === task.resources.memoryMiB || skipping?.reuse?.toRun.length === 0) return;
  const reason = memoryMiB > (size?.memoryMiB ?? 0) ? 'an earlier run needed that memory' : 'that suits its input and the nodes';
  state.note(task.name, 'size', `it starts with ${quantity(cpu, 'CPU')} and ${memoryMiB} MiB, because ${reason}`, Date.now());
}

export function noteLargeFile({ state }: PlannedRun, task: Task, { instances, bytesOut }: TaskProgress): void {
  if (task.program.kind === 'sql' && task.instances === 'auto' && !allowsParts(task) && instances === 1 && bytesOut >= LARGE_FILE_BYTES)
    state.endNotes.push(
      `${task.name}: one instance wrote all ${formatBytes(bytesOut)} as one file; with "parts": true in its "output", several can`,
    );
}
