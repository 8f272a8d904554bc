/** Completes the input of a TaskMaster for files, slices and checkpoints (files-contract.ts). */

import { workflowInfo } from '@temporalio/workflow';
import { isDivided, type Task } from '../../services/fuxi/core/document/job.ts';
import { hasOwnProcess } from '../../services/fuxi/core/document/task-options.ts';
import { fileSettingsOf, hasFileSettings, workDirectoryOf } from '../../services/fuxi/core/plan/file-settings.ts';
import { SLICES_MAX } from '../../services/fuxi/core/task-master/slices.ts';
import { mayLoseInstances } from '../../services/fuxi/core/task-master/task-limits.ts';
import { keptWorkDirectory, type SavedWork } from '../../services/fuxi/files-contract.ts';
import type { JobRun } from './job-run.ts';
import type { TaskMasterRunnerInput } from './task-master-runner.ts';

export function withFiles(run: JobRun, task: Task, input: TaskMasterRunnerInput): TaskMasterRunnerInput {
  if (!hasOwnProcess(task.program)) return input;
  const saving = withSavedWork(run, task, input, run.planned!.tasks[task.name]!.skipping?.savedWork);
  return hasFileSettings(task) ? withFileSettings(run, task, saving) : saving;
}

/** @param kept set if later runs may go on from the work: whether this run has found such work itself */
function withSavedWork(run: JobRun, task: Task, input: TaskMasterRunnerInput, kept?: 'found' | 'none'): TaskMasterRunnerInput {
  const { runId, runStartTime } = workflowInfo();
  const planned = run.planned!.tasks[task.name]!;
  const saved: SavedWork = {
    directory: kept ? keptWorkDirectory(runId, task.name) : workDirectoryOf(runId, task.name, planned),
    runStartMs: runStartTime.getTime(),
    mayExist: kept ? kept === 'found' : run.planned!.finished !== undefined,
    ...(kept && { isKept: true }),
  };
  return { ...input, settings: { ...input.settings, saved } };
}

function withFileSettings(run: JobRun, task: Task, input: TaskMasterRunnerInput): TaskMasterRunnerInput {
  const planned = run.planned!.tasks[task.name]!;
  // Inline TaskMasters share one history.
  const sharing = isDivided(task) && run.runsInline(task.name) ? Object.values(run.job.tasks).filter(isDivided).length : 1;
  return {
    ...input,
    settings: { ...input.settings, ...fileSettingsOf(task, planned) },
    ...(isDivided(task) && task.atOnce !== 1 && { slicesMax: Math.floor(SLICES_MAX / sharing) }),
    ...(!mayLoseInstances(task) && { failuresAllowed: 0 }),
  };
}
