/** Looks for outputs that are probably wrong, before they are published. */

import { ApplicationFailure, proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { CHECKS_STEPS_MEMO, KEEPS_ROWS_MEMO } from '../../services/fuxi/backfill-contract.ts';
import { targetTableOf } from '../../services/fuxi/core/document/job.ts';
import { type PlannedRun, tableOf } from '../../services/fuxi/core/job-master/job-run.ts';
import { isStepTable } from '../../services/fuxi/core/job-master/pipelines.ts';
import type { ComparedLoad } from '../../services/fuxi/writes-contract.ts';
import { jobActivities, PUBLISH_OPTIONS } from './job-activities.ts';
import { stepPositionOf } from './job-lineage.ts';
import { TASK_KINDS } from './kinds/index.ts';
import type { RunTasks } from './kinds/task-kind.ts';

const activities = jobActivities(PUBLISH_OPTIONS);
const { findStepRisk } = proxyActivities<Activities>(PUBLISH_OPTIONS);

type SuspectOutputs = Parameters<Activities['findOutputWarnings']>[0]['outputs'];

export async function checkOutputs(run: PlannedRun, runTasks: RunTasks): Promise<void> {
  await assertStepsAreSafe(run);
  for (const kind of TASK_KINDS) await kind.beforePublishing?.(run, runTasks);
  if (run.planned.finished?.isPublished) return;
  assertResultFits(run);
  const suspect = suspectOutputs(run);
  if (suspect.length > 0) await warnOfOutputs(run, suspect);
}

/** A table without rows is a usual result. No files, or no text from a command, more often mean that the program has written elsewhere. */
function suspectOutputs(run: PlannedRun): SuspectOutputs {
  return run.state.publications().flatMap((output) => {
    const [{ program, fixedPaths }, { recordsOut, bytesOut }] = [run.job.tasks[output.task]!, run.state.taskProgress(output.task)];
    const isEmpty = output.isTree ? recordsOut === 0 : program.kind === 'command' && !program.stdout && bytesOut === 0;
    return (isEmpty ? output.overwrite : fixedPaths?.output) ? { ...output, isEmpty, at: fixedPaths?.output } : [];
  });
}

async function warnOfOutputs({ state }: PlannedRun, outputs: SuspectOutputs): Promise<void> {
  const request = { runId: workflowInfo().runId, outputs };
  state.addNotes(await activities.findOutputWarnings.executeWithOptions({ summary: 'look for empty or stale outputs' }, [request]));
}

/** A repair can't always tell deleted input from corrected input in advance. The result tells. */
export async function assertRowsAreKept(run: PlannedRun, compared: readonly ComparedLoad[]): Promise<void> {
  const { runId, memo } = workflowInfo();
  const change = memo?.[KEEPS_ROWS_MEMO];
  if (change === undefined) return;
  const directories = run.state
    .publications()
    .map((output) => ({ ...output, rows: run.state.taskProgress(output.task).recordsOut }))
    .filter(({ directory, rows }) => rows <= 1 && !isStepTable(directory));
  const loads = run.state
    .loads()
    .flatMap(({ task, destination }, i) => (compared[i]!.unchanged ? [] : { table: tableOf(run, task), destination }));
  const emptied = await activities.findEmptied.executeWithOptions({ summary: 'see whether the repair would empty an output' }, [
    { runId, directories, loads },
  ]);
  if (emptied)
    throw ApplicationFailure.nonRetryable(
      `${change}, and the repair would leave ${emptied} with no rows or only zeros, so nothing is published. If that result is right, backfill this date without --only`,
      'InputNotFound',
    );
}

/** Fails the steps of a pipeline if a repair, had it known them, would have spared their period. */
async function assertStepsAreSafe(run: PlannedRun): Promise<void> {
  if (!workflowInfo().memo?.[CHECKS_STEPS_MEMO]) return;
  const { linkedJob, state, origin } = run;
  const hasOutput =
    Object.values(linkedJob.tasks).some(targetTableOf) || state.publications().some(({ directory }) => !isStepTable(directory));
  if (!hasOutput) return;
  const { quotaGroup, parameters, date } = origin.identity;
  const { timezone, schedule } = origin.stepFields;
  const inherited = { name: linkedJob.partOf!, quotaGroup, parameters, timezone, schedule };
  const step = { inherited, date, pipelineRunId: stepPositionOf(run)?.pipelineRunId };
  const risk = await findStepRisk.executeWithOptions({ summary: 'see whether the repair would do harm' }, [step]);
  if (risk) throw ApplicationFailure.nonRetryable(risk, 'InvalidBackfill');
}

/** Just below Temporal's limit for a payload. */
const RESULT_BYTES_MAX = 2_080_000;

/** Otherwise Temporal would fail the job after it has published. */
function assertResultFits({ state }: PlannedRun): void {
  if (new TextEncoder().encode(JSON.stringify(state.result())).length > RESULT_BYTES_MAX)
    throw ApplicationFailure.nonRetryable(`the job's result would exceed 2 MiB; give tasks an "output" instead of "result"`, 'InvalidJob');
}
