/** Carries out the steps that the JobMaster decides. */

import type { JobEvent, JobStep } from '../../services/fuxi/core/job-master/job-master.ts';
import type { JobRun, PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { checkOutputs } from './check-outputs.ts';
import { explainFailure } from './explain-failure.ts';
import { moveExportedCursors } from './job-cursors.ts';
import { cleanUp } from './job-end.ts';
import { stageWrites } from './job-loads.ts';
import { planFailureTasks, planJob } from './job-plan.ts';
import { commit } from './job-publish.ts';
import { claimEarlierRun } from './job-retry.ts';
import { waitForPrerequisites, watchDeadline } from './job-times.ts';
import { promote } from './job-trial.ts';
import { TASK_KINDS } from './kinds/index.ts';
import type { RunTasks } from './kinds/task-kind.ts';
import { runPipeline } from './run-pipeline.ts';
import { runTaskList, runTasks } from './run-tasks.ts';
import type { TaskMasters } from './task-masters.ts';
import { sourceOfRun } from './with-source.ts';

const done = (): JobEvent => ({ kind: 'done' });

export async function carryOut(run: JobRun, masters: TaskMasters, step: JobStep): Promise<JobEvent> {
  switch (step.kind) {
    case 'claim':
      return claimEarlierRun(run, step.claim);
    case 'promote':
      return promote(run, step.trialRunId).then(done);
    case 'watchDeadline':
      return watchDeadline(run.job, run.origin.identity).then(done);
    case 'waitForPrerequisites':
      return { kind: 'awaited', runs: await waitForPrerequisites(run.signed) };
    case 'plan':
      return { kind: 'planned', run: await planJob(run, step.continues) };
    case 'run':
      return runWork(step.run, masters);
    case 'check':
      return checkOutputs(step.run, runnerOf(step.run, masters)).then(done);
    case 'stage':
      return { kind: 'staged', writes: await stageWrites(step.run, runnerOf(step.run, masters)) };
    case 'commit':
      return commit(step.run, step.writes).then(done);
    case 'afterPublishing':
      return runAfterPublishing(step.run, masters).then(done);
    case 'explain':
      return { kind: 'failed', failure: await explainFailure(run, step.failure) };
    case 'planOnFailure':
      return { kind: 'planned', run: await planFailureTasks(run) };
    case 'runOnFailure':
      masters.releaseContainers();
      return runTasks(step.run, masters, 'failed').then(done);
    case 'cleanUp':
      return cleanUp(run, masters, step.end).then(done);
    case 'end':
      return done();
  }
}

function runnerOf(run: PlannedRun, masters: TaskMasters): RunTasks {
  return (tasks) => runTaskList(run, masters, tasks);
}

async function runWork(run: PlannedRun, masters: TaskMasters): Promise<JobEvent> {
  const returned = await (run.job.pipeline ? runPipeline(run) : runTasks(run, masters));
  return { kind: 'ran', more: Object.assign({}, ...TASK_KINDS.map((kind) => kind.result?.(run)), sourceOfRun(), returned) };
}

async function runAfterPublishing(run: PlannedRun, masters: TaskMasters): Promise<void> {
  for (const kind of TASK_KINDS) await kind.afterPublishing?.(run, runnerOf(run, masters));
  await runTasks(run, masters, 'published');
  await moveExportedCursors(run);
}
