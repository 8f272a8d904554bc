/** Finds the warnings that `planJob` would give a task. Those about the rows of an earlier task are known only when that has run. */

import { ApplicationFailure } from '@temporalio/activity';
import { joinNotes, type Notes, notesAbout } from '../../../services/base/notes.ts';
import { fileSourcesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { waitsForInput } from '../../../services/fuxi/core/document/task-graph.ts';
import { admittedInputs } from '../admit/admit-job.ts';
import { partialInputNotes } from '../cursors/partial-input.ts';
import { assertNoNamedView } from '../inputs/find-task-inputs.ts';
import { planTask, type TaskToPlan } from '../plan/plan-task.ts';
import { ownOutputNotes } from '../schedule/changing-inputs.ts';
import type { FuxiServices } from '../services.ts';
import type { Verdict } from './skip-tasks.ts';

export async function forecastTaskWarnings(
  services: FuxiServices,
  { runId, job, resolved }: { runId: string; job: Job; resolved: Job },
  name: string,
  verdict: Verdict,
): Promise<string[]> {
  const task = job.tasks[name]!;
  try {
    assertNoNamedView(task, resolved.tasks[name] ?? task);
    const ofInput = await inputNotes(services, { runId, task, ...admittedInputs(services, resolved, name) }, verdict);
    return (
      notesAbout(name, joinNotes(ofInput, ownOutputNotes(resolved, name), await partialInputNotes(services, job, task))).warnings ?? []
    );
  } catch (error) {
    // The forecast of the other tasks is still of use.
    if (error instanceof ApplicationFailure && error.nonRetryable) return [`${name}: a run would fail: ${error.message}`];
    throw error;
  }
}

async function inputNotes(services: FuxiServices, request: TaskToPlan, verdict: Verdict): Promise<Notes> {
  const { task } = request;
  if (verdict.kind === 'skipped') return verdict.plan;
  // Planning a copy writes to its destination.
  if (task.program.kind === 'copy') return {};
  if (waitsForInput(task) || task.cursor || task.inputs.input?.kind === 'shuffle' || fileSourcesOf(task).length === 0) return {};
  const found = verdict.kind === 'undecided' ? verdict.examined?.found : undefined;
  return (await planTask(services, { ...request, ...(found && { found }) })).tasks[task.name]!;
}
