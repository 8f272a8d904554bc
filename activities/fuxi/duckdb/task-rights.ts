/** Only the run of a task with a private database shows its tables, so the submitter's rights on these are checked then. */

import { activityInfo } from '@temporalio/activity';
import type { EncodedJob, EncodedTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { type ActivityCaller, activityCaller } from '../../caller.ts';
import { missingRight, signerOfJob } from '../admit/check-submitter.ts';
import { mayUseTable } from '../admit/table-permission.ts';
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
  /** Checks what a task reads and loads. Failure: PermissionDenied. */
  check(task: Task): void;
}

type Holder = Pick<ActivityCaller, 'name' | 'cluster' | 'may'>;

/** Failure: SubmitterUnknown. */
export async function rightsOf(services: FuxiServices, request: DatabaseRequest): Promise<TaskRights> {
  const holders = [activityCaller(), await signerAsHolder(services, request)].filter((holder) => holder !== undefined);
  return {
    mayRead: (table) => holders.every((holder) => mayUseTable(holder, 'read', table)),
    check(task) {
      const job: Job = { ...request.job, priority: 0, order: [task.name], tasks: { [task.name]: task } };
      for (const holder of holders) {
        const missing = missingRight(holder, job);
        if (missing) throw refuse('PermissionDenied', `${holder.name} may not run the task ${request.task.name}: ${missing}`);
      }
    },
  };
}

async function signerAsHolder({ submitters }: FuxiServices, { signature }: DatabaseRequest): Promise<Holder | undefined> {
  if (!submitters) return undefined;
  const { workflowId } = activityInfo().workflowExecution!;
  const signer = await signerOfJob(submitters, signature?.job, workflowId, signature?.atMs ?? Date.now());
  const may: Holder['may'] = (operation, resource) => signer.refusal(operation, resource) === undefined;
  return { name: signer.name, cluster: submitters.cluster, may };
}
