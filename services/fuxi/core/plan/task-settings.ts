/** Combines a task with its plan into what its TaskMaster sends to the nodes. */

import { withoutUndefined } from '../../../base/without-undefined.ts';
import type { BatchRequest } from '../../batch-contract.ts';
import { inlineFilesPath } from '../../contract.ts';
import type { FileSettings } from '../../files-contract.ts';
import { type Job, needsFiles, type Task } from '../document/job.ts';
import type { PlannedTask } from './planned-job.ts';
import { ownChecksOf } from './small-tasks.ts';

/** The optional fields of a batch that follow from its task and plan. */
export type TaskSettings = Pick<
  BatchRequest,
  | 'files'
  | 'env'
  | 'secrets'
  | 'otherSecrets'
  | 'libraries'
  | 'instanceValues'
  | 'valueTypes'
  | 'inputRights'
  | 'timeoutMs'
  | 'checks'
  | 'followers'
  | 'callIntervalsMs'
  | keyof FileSettings
>;

/** @param jobSecrets the names of the secrets of all tasks */
export function taskSettingsOf(runId: string, job: Job, task: Task, planned: PlannedTask, jobSecrets: readonly string[]): TaskSettings {
  const { bound, instanceValues, valueTypes, inputRights } = planned;
  const secrets = bound ? { ...withoutKeys(bound.secrets, task.env), ...task.secrets } : task.secrets;
  const otherSecrets = jobSecrets.filter((name) => !Object.values(secrets ?? {}).includes(name));
  const settings = {
    files: job.files && needsFiles(task) ? inlineFilesPath(runId) : undefined,
    // The task's own variables take precedence over those of `bind`.
    env: bound ? { ...bound.env, ...task.env } : task.env,
    secrets,
    otherSecrets: otherSecrets.length > 0 ? otherSecrets : undefined,
    libraries: task.libraries,
    instanceValues,
    valueTypes,
    inputRights,
    timeoutMs: task.timeoutMs,
    checks: ownChecksOf(job, task, planned),
  };
  return withoutUndefined(settings);
}

const withoutKeys = (record: Record<string, string>, keys: object = {}): Record<string, string> =>
  Object.fromEntries(Object.entries(record).filter(([key]) => !Object.hasOwn(keys, key)));

/** Returns the task without the values of `forEach`, which are in its plan, and without programs that it does not need. */
export function taskToRun({ forEach: _, programs, ...task }: Task): Task {
  return programs !== undefined && needsFiles(task) ? { ...task, programs } : task;
}

/** The Pangu paths of the files that a job's tasks share: those that were sent with it, and those in its document. */
export interface SharedFiles {
  programs?: string | undefined;
  inline?: string | undefined;
}

export const sharedFilesOf = (runId: string, { tasks, files }: Job): SharedFiles => ({
  programs: Object.values(tasks).find(({ programs }) => programs !== undefined)?.programs,
  inline: files && inlineFilesPath(runId),
});
