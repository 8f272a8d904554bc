/** Admits the start of a workflow, by a client, a schedule or a worker. */

import { tryOr } from '../../services/base/errors.ts';
import { BACKFILL_TYPES, FUXI_BACKFILL_PLAN } from '../../services/fuxi/backfill-contract.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import { parseJob } from '../../services/fuxi/core/document/document.ts';
import { encodeJob } from '../../services/fuxi/core/document/encoding.ts';
import { jobChallenge } from '../../services/fuxi/sign-job.ts';
import { resourcesOf } from '../../workflows/rights/decide.ts';
import { type Input, isAdministrator } from '../../workflows/rights/needs.ts';
import { STATUS } from '../errors.ts';
import { type Start, workflowOf } from '../temporal/find-runs.ts';
import type { Author } from '../temporal/gate-contract.ts';
import { JOB_WORKFLOW_TYPE } from '../temporal/job-schedules.ts';
import { CONTROL } from '../temporal/workflow-access.ts';
import type { GateCall } from './call.ts';
import { isReservedId } from './reserved-ids.ts';
import { beginsLater, stampStart } from './stamp-start.ts';

/** With `takesOver`, the input comes from somebody else's work, as when a schedule is changed, and may still name that user. So may a rerun. */
export function stampOrRefuse({ caller, access }: GateCall, author: Author, start: Start, { takesOver = false } = {}): void {
  const { type, args } = workflowOf(start);
  const isRerun = [...BACKFILL_TYPES, FUXI_BACKFILL_PLAN].includes(type) || (args[0] as Input | undefined)?.retryOf !== undefined;
  // A delegated key has a name of its own, but counts for its giver.
  const mayReplace = (user: unknown): boolean => takesOver || isRerun || `user/${user}` === caller.actor.user;
  const refusal = start ? stampStart(author, start, mayReplace) : 'it names no workflow';
  if (refusal !== undefined) access.refuse(`start ${start?.workflowType?.name} ${start?.workflowId}`, refusal);
}

/** Work that needs rights on the whole cluster may have any id. Others than its administrators are refused for that reason. */
export function refuseReservedId({ access }: GateCall, author: Author, start: NonNullable<Start>): void {
  const [resource = ''] = resourcesOf(author, CONTROL, workflowOf(start));
  const application = /^dayu:\/\/[^/]+\/([^/]+)$/.exec(resource)?.[1];
  if (isAdministrator(author) || /^(\w+:\/\/[^/]+\/)?$/.test(resource) || !isReservedId(start.workflowId!, application)) return;
  access.refuse(`use the id ${start.workflowId}`, 'it is reserved for the work of the cluster; choose another');
}

/** A signed job is its signer's, whoever starts it. The signature covers only the document and the id, so the start must be a plain one. */
export async function authorOfStart({ caller, callers, access }: GateCall, start: NonNullable<Start>): Promise<Author> {
  const {
    type,
    taskQueue,
    args: [document, ...more],
  } = workflowOf(start);
  if (type !== JOB_WORKFLOW_TYPE || !(document as Input | undefined)?.submitter) return caller;
  if (taskQueue !== FEITIAN_QUEUE || more.length > 0 || beginsLater(start)) return caller;
  const parsed = tryOr(() => parseJob(document), undefined);
  if (!parsed?.ok) return caller;
  const { token, proof, expires } = parsed.job.submitter!;
  if (Date.now() >= expires * 1000) access.refuse(`start ${type} ${start.workflowId}`, 'its signature has expired');
  const challenge = jobChallenge(caller.cluster, encodeJob(parsed.job), start.workflowId!, expires);
  return await callers.ofSignature({ token, proof: Buffer.from(proof, 'base64url') }, challenge, caller.actor).catch((error) => {
    if (error.code !== STATUS.Unauthenticated) throw error;
    return access.refuse(`start ${type} ${start.workflowId}`, `its signature is not valid for this job and id: ${error.message}`);
  });
}
