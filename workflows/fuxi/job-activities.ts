import type { ActivityOptions } from '@temporalio/workflow';
import { type ActivityInterfaceFor, proxyActivities } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { versionedName } from '../../services/fuxi/activities-contract.ts';

export type JobActivities = ActivityInterfaceFor<Activities>;

/** Like `proxyActivities`, with the names that only this release's workers have. */
export const jobActivities = (options: ActivityOptions): JobActivities =>
  new Proxy(proxyActivities<Activities>(options), {
    get: (activities, name: string) => activities[versionedName(name) as keyof Activities],
  });
