import type { ActivityOptions } from '@temporalio/workflow';
import { type ActivityInterfaceFor, proxyActivities } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { versionedName } from '../../services/fuxi/activities-contract.ts';

/** Activity options for planning, publishing and clean-up. */
export const JOB_ACTIVITY_OPTIONS = {
  startToCloseTimeout: '10 minutes',
  heartbeatTimeout: '30 seconds',
  retry: { initialInterval: '200 milliseconds', maximumInterval: '5 seconds' },
} as const;

/** Planning has a time limit, because a plan that crashes its worker must not be retried forever. Nothing is lost if planning fails. */
export const PLAN_OPTIONS = { ...JOB_ACTIVITY_OPTIONS, scheduleToCloseTimeout: '15 minutes' } as const;

/** Somebody waits for the answer, and would rather see an error that has lasted for half a minute. */
export const WAITED_FOR_OPTIONS = { ...PLAN_OPTIONS, retry: { ...PLAN_OPTIONS.retry, maximumAttempts: 12 } } as const;

/** Publishing writes a table's files again if the table has changed meanwhile, so it can take as long as loading. */
export const PUBLISH_OPTIONS = { ...JOB_ACTIVITY_OPTIONS, startToCloseTimeout: '1 day' } as const;

export type JobActivities = ActivityInterfaceFor<Activities>;

/** Like `proxyActivities`, with the names that only this release's workers have. */
export const jobActivities = (options: ActivityOptions): JobActivities =>
  new Proxy(proxyActivities<Activities>(options), {
    get: (activities, name: string) => activities[versionedName(name) as keyof Activities],
  });
