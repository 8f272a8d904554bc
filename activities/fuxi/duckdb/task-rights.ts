/** Only the run of a task with a private database shows its tables, so the submitter's rights on these are checked then. */

import { activityInfo } from '@temporalio/activity';
import { jobChallenge } from '../../../services/fuxi/client.ts';
import type { EncodedJob, EncodedTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { tableResources } from '../../../services/odps/client.ts';
import { type ActivityCaller, activityCaller } from '../../caller.ts';
import { signerOf } from '../../signed-by.ts';
import { missingRight } from '../admit/check-submitter.ts';
import { refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';

export interface DatabaseRequest {
  runId: string;
  task: EncodedTask;
  job: Pick<Job, 'name' | 'renamedFrom' | 'user' | 'quotaGroup' | 'trial' | 'readsTrials'>;
  /** For a signed job. Its signature counts as of `atMs`, when the run began. */
  signature?: { job: EncodedJob; atMs: number } | undefined;
}

export interface TaskRights {
  mayRead(table: string): boolean;
  /** Checks what these tasks read and load. Failure: PermissionDenied. */
  check(tasks: readonly Task[]): void;
}

type Holder = Pick<ActivityCaller, 'name' | 'cluster' | 'may'>;

/** Failure: SubmitterUnknown. */
export async function rightsOf(services: FuxiServices, request: DatabaseRequest): Promise<TaskRights> {
  const holders = [activityCaller(), await signerOfJob(services, request)].filter((holder) => holder !== undefined);
  return {
    mayRead: (table) => holders.every(({ may, cluster }) => tableResources(table, cluster).some((resource) => may('read', resource))),
    check(tasks) {
      const job = { ...request.job, priority: 0, order: [], tasks: { ...tasks } as unknown as Job['tasks'] };
      for (const holder of holders) {
        const missing = missingRight(holder, job);
        if (missing) throw refuse('PermissionDenied', `${holder.name} may not run the task ${request.task.name}: ${missing}`);
      }
    },
  };
}

async function signerOfJob({ submitters }: FuxiServices, { signature }: DatabaseRequest): Promise<Holder | undefined> {
  if (!submitters) return undefined;
  if (!signature?.job.submitter) throw refuse('SubmitterUnknown', 'this cluster requires signed jobs');
  const { guard, cluster } = submitters;
  const { submitter } = signature.job;
  const challenge = jobChallenge(cluster, signature.job, activityInfo().workflowExecution!.workflowId, submitter.expires);
  const signer = await signerOf(guard, submitter, challenge, { what: 'job', nowMs: signature.atMs });
  return { name: signer.name, cluster, may: (operation, resource) => signer.refusal(operation, resource) === undefined };
}
