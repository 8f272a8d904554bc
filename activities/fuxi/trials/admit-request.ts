/** Checks the input of `fuxiDiff` and `fuxiUndo`, finds its run, and checks the rights of whoever has started the workflow. */

import { activityInfo } from '@temporalio/activity';
import { z } from 'zod';
import { jobChallenge } from '../../../services/fuxi/client.ts';
import { submitterSchema } from '../../../services/fuxi/core/document/document-schema.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { DEFAULT_GROUP } from '../../../services/fuxi/groups-contract.ts';
import { quotaResource } from '../../../services/fuxi/master-contract.ts';
import type { RunRequest } from '../../../services/fuxi/trials-contract.ts';
import type { Caller } from '../../../services/kuafu/guard-contract.ts';
import type { Output } from '../../../services/lineage/contract.ts';
import { isPath } from '../../../services/lineage/core/locations.ts';
import { activityCaller } from '../../caller.ts';
import { assertPermitted, type RequiredPermission, signerOf } from '../../signed-by.ts';
import { jobPermissions, refusalBy, resourceAt, type Submitters } from '../admit/check-submitter.ts';
import { tablePermission } from '../admit/table-permission.ts';
import { refuse } from '../failures.ts';
import type { FoundRun, FuxiServices } from '../services.ts';
import { otherRunsOf } from './stored-trial.ts';

const requestSchema = z.strictObject({
  job: z.string().min(1),
  runId: z.guid().optional(),
  quotaGroup: z.string().default(DEFAULT_GROUP),
  user: z.string().optional(),
  preview: z.boolean().optional(),
  against: z.string().min(1).optional(),
  andLater: z.boolean().optional(),
  submitter: submitterSchema.optional(),
});

interface AdmittedRequest {
  run: FoundRun;
  against: FoundRun | undefined;
  /** Failure: PermissionDenied. */
  assertMay(operation: 'read' | 'write', outputs: readonly Output[]): void;
  /** Failure: PermissionDenied. */
  assertMayRun(resolved: Job): void;
}

type Check = (wanted: (who: Pick<Caller, 'refusal'>, cluster: string) => RequiredPermission[]) => void;

const checkCallerRights: Check = (wanted) => {
  const caller = activityCaller();
  if (!caller) return;
  const refusal = refusalBy(caller.may);
  const missing = wanted({ refusal }, caller.cluster)
    .map(({ operation, resource }) => refusal(operation, resource))
    .find(Boolean);
  if (missing) throw refuse('PermissionDenied', `${caller.name} may not do this: ${missing}`);
};

async function signerCheck({ guard, cluster }: Submitters, request: Pick<RunRequest, 'submitter'>): Promise<Check> {
  const [{ submitter }, { workflowType, workflowExecution }] = [request, activityInfo()];
  if (!submitter)
    throw refuse('SubmitterUnknown', 'this cluster requires signed jobs; use the command "feitian", which signs its requests');
  const challenge = jobChallenge(cluster, request, `${workflowType} ${workflowExecution!.workflowId}`, submitter.expires);
  const signer = await signerOf(guard, submitter, challenge, { what: 'request', nowMs: Date.now() });
  return (wanted) => assertPermitted(guard, signer, workflowType!, wanted(signer, cluster));
}

/** Returns a check of the rights of whoever has started the workflow. Failure: SubmitterUnknown. */
export const rightsCheckOf = async ({ submitters }: FuxiServices, request: Pick<RunRequest, 'submitter'>): Promise<Check> =>
  submitters ? signerCheck(submitters, request) : checkCallerRights;

export const locationPermission = (
  who: Pick<Caller, 'refusal'>,
  operation: 'read' | 'write',
  location: string,
  cluster: string,
): RequiredPermission =>
  isPath(location) ? { operation, resource: resourceAt(location, cluster) } : tablePermission(who, operation, location, cluster);

/** Failures: InvalidJob, SubmitterUnknown, PermissionDenied. */
export async function admitRequest(services: FuxiServices, request: RunRequest): Promise<AdmittedRequest> {
  const { data, error } = requestSchema.safeParse(request);
  if (!data) throw refuse('InvalidJob', `the input must be like { "job": "<workflow id>" }: ${z.prettifyError(error)}`);
  const { job, runId, against, quotaGroup } = data;
  const check = await rightsCheckOf(services, request);
  check((_, cluster) => [{ operation: 'run', resource: quotaResource(quotaGroup, cluster) }]);
  const findEnded = async (id: string, wanted?: string): Promise<FoundRun> => {
    const run = await otherRunsOf(services).findRun(id, wanted);
    if (run?.identity.quotaGroup !== quotaGroup) throw refuse('InvalidJob', `there is no job ${id} in the quota group ${quotaGroup}`);
    if (run.status === 'open') throw refuse('InvalidJob', `${id} has not ended`);
    return run;
  };
  return {
    run: await findEnded(job, runId),
    against: against === undefined ? undefined : await findEnded(against),
    assertMayRun: (resolved) => check((who, cluster) => jobPermissions(who, resolved, cluster)),
    assertMay: (operation, outputs) =>
      check((who, cluster) => outputs.map(({ location }) => locationPermission(who, operation, location, cluster))),
  };
}
