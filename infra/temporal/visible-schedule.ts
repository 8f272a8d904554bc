import type { Client } from '@temporalio/client';
import { STATUS } from '../errors.ts';
import { findSchedule, type JobSchedule } from './job-schedules.ts';

/** The schedule of a job name, unless the client may not see it. Another team's schedule must not hinder a job of the same name. */
export const findVisibleSchedule = (client: Client, name: string): Promise<JobSchedule | undefined> =>
  findSchedule(client, name).catch((error) =>
    ['PermissionDenied', STATUS.PermissionDenied].includes((error.cause ?? error).code) ? undefined : Promise.reject(error),
  );
