import type { Client } from '@temporalio/client';
import { findSchedule, type JobSchedule } from './job-schedules.ts';

const GRPC_PERMISSION_DENIED = 7;

/** The schedule of a job name, unless the client may not see it. Another team's schedule must not hinder a job of the same name. */
export const findVisibleSchedule = (client: Client, name: string): Promise<JobSchedule | undefined> =>
  findSchedule(client, name).catch((error) =>
    ['PermissionDenied', GRPC_PERMISSION_DENIED].includes((error.cause ?? error).code) ? undefined : Promise.reject(error),
  );
