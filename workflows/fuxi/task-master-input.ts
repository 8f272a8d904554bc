/** Builds the input of a TaskMaster from a task and its plan. */

import { workflowInfo } from '@temporalio/workflow';
import type { TaskInput } from '../../services/fuxi/contract.ts';
import { decodeProgram } from '../../services/fuxi/core/document/encoding.ts';
import { isDivided, type Task } from '../../services/fuxi/core/document/job.ts';
import { hasOwnProcess } from '../../services/fuxi/core/document/task-options.ts';
import type { PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { fileSettingsOf, hasFileSettings, workDirectoryOf } from '../../services/fuxi/core/plan/file-settings.ts';
import { startResources } from '../../services/fuxi/core/plan/start-resources.ts';
import { taskInputOf, taskOutputOf } from '../../services/fuxi/core/plan/task-io.ts';
import { taskSettingsOf, taskToRun } from '../../services/fuxi/core/plan/task-settings.ts';
import { SLICES_MAX } from '../../services/fuxi/core/task-master/slices.ts';
import { failuresAllowed, mayLoseInstances } from '../../services/fuxi/core/task-master/task-limits.ts';
import { keptWorkDirectory, type SavedWork } from '../../services/fuxi/files-contract.ts';
import type { TaskMasterRunnerInput } from './task-master-runner.ts';

export interface ShardOptions {
  /** The number of this part of the task, and how many parts there are. */
  shard: number;
  shards: number;
  firstAttempt: number;
  /** Makes the TaskMaster's name unique. */
  suffix: string;
  /** This part's share of the task's `atOnce`. @default all of it */
  atOnce?: number | undefined;
}

export const inputOf = (run: PlannedRun, task: Task): TaskInput => taskInputOf(run, task, (source) => run.state.winners(source));

/** The plan of a large task has `facts`, the path of a file with the input size and preferred nodes of each instance, instead of those arrays. */
export function taskMasterInputOf(run: PlannedRun, task: Task, indexes: number[], options: ShardOptions): TaskMasterRunnerInput {
  const { shard, shards, firstAttempt, atOnce = task.atOnce } = options;
  const { workflowId, runId, startTime } = workflowInfo();
  const { name, renamedFrom, user, quotaGroup } = run.job;
  const planned = run.planned.tasks[task.name]!;
  const { bytes, preferred, nodes, facts, sideInputs } = planned;
  // A task with `when: failed` reads no rows of other tasks, and must run even if their secrets caused the failure.
  const jobSecrets = task.when === 'failed' ? [] : run.secrets.names;
  const settings = taskSettingsOf(runId, run.job, task, planned, jobSecrets);
  if (task.when === 'failed') settings.env = { ...settings.env, ...run.failureVariables };
  if (run.followers.has(task.name)) settings.followers = run.followers.get(task.name);
  const resources = startResources(task, run.planned);
  const program = planned.query ? decodeProgram(planned.query) : task.program;
  const backup = { ...task.backup, enabled: run.backupsEnabled.get(task.name) ?? task.backup.enabled };
  const input: TaskMasterRunnerInput = {
    job: { workflowId, runId, name, renamedFrom, user, quotaGroup, priority: run.state.priority, startedAtMs: startTime.getTime() },
    task: taskToRun({ ...task, program, resources, backup }),
    ...(resources !== task.resources && { declared: task.resources }),
    ...(Object.keys(settings).length > 0 && { settings }),
    ...(atOnce !== undefined && { atOnce }),
    ...(task.mayFail !== undefined && { failuresAllowed: failuresAllowed(task.mayFail, planned.instances) }),
    shard,
    shards,
    slots: planned.slots,
    instances:
      facts === undefined
        ? { indexes, bytes: indexes.map((i) => bytes[i] ?? 0), preferred: indexes.map((i) => preferred[i] ?? []), nodes }
        : { indexes, bytes, preferred, nodes, facts },
    firstAttempt,
    input: inputOf(run, task),
    ...(sideInputs && { sideInputs }),
    output: taskOutputOf(run, task),
    paused: run.state.isPaused(task.name),
  };
  return withCalls(run, task, withFiles(run, task, input));
}

/** Adds what files, slices and checkpoints need (files-contract.ts). */
function withFiles(run: PlannedRun, task: Task, input: TaskMasterRunnerInput): TaskMasterRunnerInput {
  if (!hasOwnProcess(task.program)) return input;
  const saving = withSavedWork(run, task, input, run.planned.tasks[task.name]!.skipping?.savedWork);
  return hasFileSettings(task) ? withFileSettings(run, task, saving) : saving;
}

/** @param kept set if later runs may go on from the work: whether this run has found such work itself */
function withSavedWork(run: PlannedRun, task: Task, input: TaskMasterRunnerInput, kept?: 'found' | 'none'): TaskMasterRunnerInput {
  const { runId, runStartTime } = workflowInfo();
  const planned = run.planned.tasks[task.name]!;
  const saved: SavedWork = {
    directory: kept ? keptWorkDirectory(runId, task.name) : workDirectoryOf(runId, task.name, planned),
    runStartMs: runStartTime.getTime(),
    mayExist: kept ? kept === 'found' : run.planned.finished !== undefined,
    ...(kept && { isKept: true }),
  };
  return { ...input, settings: { ...input.settings, saved } };
}

function withFileSettings(run: PlannedRun, task: Task, input: TaskMasterRunnerInput): TaskMasterRunnerInput {
  const planned = run.planned.tasks[task.name]!;
  // Inline TaskMasters share one history.
  const sharing = isDivided(task) && run.runsInline(task.name) ? Object.values(run.job.tasks).filter(isDivided).length : 1;
  return {
    ...input,
    settings: { ...input.settings, ...fileSettingsOf(task, planned) },
    ...(isDivided(task) && task.atOnce !== 1 && { slicesMax: Math.floor(SLICES_MAX / sharing) }),
    ...(!mayLoseInstances(task) && { failuresAllowed: 0 }),
  };
}

/** A task whose calls cost money or time keeps its finished instances, holds to rates, and backs off. */
function withCalls(run: PlannedRun, task: Task, given: TaskMasterRunnerInput): TaskMasterRunnerInput {
  const { skipping } = run.planned.tasks[task.name]!;
  // The instances of a task with batches have their journals.
  const keepsInstances = skipping?.savedWork && skipping.key?.instances && !isDivided(task);
  const input = withRates(task, keepsInstances ? { ...given, keepsInstances: true } : given);
  if (!task.callIntervalsMs) return input;
  // A user who has set a delay, or forbidden retries, has a policy of their own.
  if (task.retryDelayMs !== undefined || task.maxAttempts === 1) return input;
  const narrowing = input.settings?.narrowing;
  return { ...input, backsOff: true, ...(narrowing && { settings: { ...input.settings, narrowing: { ...narrowing, backsOff: true } } }) };
}

function withRates({ callIntervalsMs = {} }: Task, input: TaskMasterRunnerInput): TaskMasterRunnerInput {
  if (Object.keys(callIntervalsMs).length === 0) return input;
  return { ...input, settings: { ...input.settings, callIntervalsMs } };
}
