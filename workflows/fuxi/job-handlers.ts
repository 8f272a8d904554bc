import { CancellationScope, setHandler, workflowInfo } from '@temporalio/workflow';
import { asWarnings, notesAbout } from '../../services/base/notes.ts';
import type { JobRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { pageUrlOf } from '../page-links.ts';
import { showWait } from './job-view.ts';
import {
  containersLostSignal,
  DESCRIPTIONS,
  giveBackSignal,
  grantSignal,
  overviewQuery,
  partialSignal,
  pauseUpdate,
  planQuery,
  progressQuery,
  resumeUpdate,
  resyncSignal,
  retryInstanceUpdate,
  setBackupUpdate,
  setPriorityUpdate,
  shuffleLostSignal,
  taskProgressSignal,
  waitingSignal,
  whyQuery,
} from './messages.ts';
import { refuseTaskControls } from './run-pipeline.ts';
import type { TaskMasters } from './task-masters.ts';

/**
 * Sets the handlers of a job's queries, signals and updates. A TaskMaster can run inside the job's own workflow (`masters.inline`), so the job passes
 * on the signals meant for it: FuxiMaster grants containers, asks for their return, or asks for a full report of them (resync), and Tubo sends the
 * early results of a running batch. Reported progress is shown in the Temporal Web UI. A backup is a speculative attempt.
 */
export function setJobHandlers(run: JobRun, masters: TaskMasters): void {
  setHandler(progressQuery, () => ({ ...run.state.progress(), attempts: pageUrlOf('attempts', { run: workflowInfo().runId }) }), {
    description: DESCRIPTIONS.progress,
  });
  setHandler(planQuery, () => run.state.plan ?? null, { description: DESCRIPTIONS.plan });
  setHandler(whyQuery, () => run.state.decisions, { description: DESCRIPTIONS.why });
  setHandler(overviewQuery, () => run.state.overview(), {
    description: 'The answers of progress, plan and why together.',
  });
  setHandler(taskProgressSignal, ({ task, shard, progress, decisions, finished }) => {
    if (finished) run.finishedInstances.add(task, finished);
    run.state.report(task, shard, progress, decisions, Date.now());
    showWait(run);
  });
  setHandler(shuffleLostSignal, (lost) => void run.lostOutputs.push(lost));
  setHandler(grantSignal, (grant) => masters.inline.get(grant.task ?? '')?.onGrant(grant));
  setHandler(containersLostSignal, (lost) => {
    for (const task of masters.inline.values()) task.onContainersLost(lost);
    masters.releaseSpareAmong(lost.containers);
  });
  setHandler(giveBackSignal, (wanted) => {
    for (const task of masters.inline.values()) task.onPreemption(wanted);
    masters.releaseSpareAmong(wanted.containers);
  });
  setHandler(partialSignal, ({ mirrored, warning, ...partial }) => {
    if (mirrored) run.state.schemaTables.record(mirrored);
    else if (warning) run.state.addNotes(notesAbout(warning.task, asWarnings([warning.text])));
    else [...masters.inline.values()].find((task) => task.isRunningBatch(partial))?.onPartialResults(partial);
  });
  // A cancelled job must answer too. And a handler that rejects would end it at once, without its clean-up.
  setHandler(resyncSignal, ({ epoch }) => CancellationScope.nonCancellable(() => masters.resync(epoch)));
  setHandler(waitingSignal, ({ waits, after }) => {
    const tasks = waits.flatMap(({ taskMaster, ...wait }) => masters.tasksOf(taskMaster).map((task) => [task, wait] as const));
    if (after) run.state.recordPrerequisiteWait(after, Date.now());
    else run.state.recordWaits(new Map(tasks), Date.now());
    showWait(run);
  });
  setHandler(pauseUpdate, (task?: string) => masters.setPaused(true, task), {
    validator: (task?: string) => run.state.assertCanPause(true, task),
    description: DESCRIPTIONS.pause,
  });
  setHandler(resumeUpdate, (task?: string) => masters.setPaused(false, task), {
    validator: (task?: string) => run.state.assertCanPause(false, task),
    description: DESCRIPTIONS.resume,
  });
  setHandler(retryInstanceUpdate, (task, instance) => masters.control(() => ({ retry: instance }), task), {
    validator: (task, instance) => run.state.assertCanRetry(task, instance),
    description: DESCRIPTIONS.retryInstance,
  });
  setHandler(setBackupUpdate, (task, enabled) => masters.setBackup(task, enabled), {
    validator: (task, enabled) => run.state.assertCanSetBackup(task, enabled),
    description: DESCRIPTIONS.setBackup,
  });
  setHandler(setPriorityUpdate, (priority) => masters.setPriority(priority), {
    validator: (priority) => run.state.assertPriority(priority),
    description: DESCRIPTIONS.setPriority,
  });
  if (run.job.pipeline) refuseTaskControls();
}
