import type { ActivityOptions } from '@temporalio/workflow';
import { type ActivityInterfaceFor, proxyActivities } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { versionedName } from '../../services/fuxi/activities-contract.ts';
import { has } from './version.ts';

export type JobActivities = ActivityInterfaceFor<Activities>;

/** Like `proxyActivities`, with the names of the run's version. Don't destructure it in a module's scope, where that is not known yet. */
export const jobActivities = (options: ActivityOptions): JobActivities =>
  new Proxy(proxyActivities<Activities>(options), {
    get: (activities, name: string) => activities[(has('one-plan') ? versionedName(name) : name) as keyof Activities],
  });
