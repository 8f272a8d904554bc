/** Writes its author into the start of a workflow, before the declared rights are checked. Refuses what those rights assume can't happen. */
import { defaultPayloadConverter, type Payload } from '@temporalio/common';
import { BACKUP_ID } from '../../services/backup/contract.ts';
import { tryOr } from '../../services/base/errors.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import { userOfIdentity } from '../../services/fuxi/core/job-user.ts';
import { DEFAULT_GROUP } from '../../services/fuxi/groups-contract.ts';
import { REPAIR_ID } from '../../services/pangu/work-contract.ts';
import { isDeclared, jobsIn, type Workflow } from '../../workflows/rights/decide.ts';
import { type Input, inputOf, isAdministrator } from '../../workflows/rights/needs.ts';
import { STAMP_HEADER } from '../../workflows/rights/stamp.ts';
import { groupOfQueue } from '../../workflows/rights/task-queues.ts';
import { type Start, workflowOf } from '../temporal/find-runs.ts';
import type { Author } from './contract.ts';

/** Lists, records of runs and schedules rely on these search attributes. */
export const isReservedAttribute = (name: string): boolean => /^(Feitian|Temporal(?!ChangeVersion$))/.test(name);

/** Whoever had one of these ids would keep the cluster's work from starting. Temporal ends the ids of scheduled runs with their time. */
export const isReservedId = (id: string): boolean =>
  [BACKUP_ID, REPAIR_ID].includes(id) || /^temporal-sys|-\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/.test(id);

const toPayload = (value: unknown): Payload => defaultPayloadConverter.toPayload(value);
const keyword = (value: string): Payload => {
  const { metadata, data } = toPayload(value);
  return { metadata: { ...metadata, type: Buffer.from('Keyword') }, data: data! };
};

/**
 * Changes `start` in place.
 * @param aliases other users whom its documents may name; they are replaced
 * @returns why the start is refused, if it is
 */
export function stampStart(author: Author, start: NonNullable<Start>, aliases: readonly (string | undefined)[]): string | undefined {
  const workflow = workflowOf(start);
  const jobs = tryOr(() => jobsIn(workflow), []);
  let attributes = Object.entries(start.searchAttributes?.indexedFields ?? {});
  if (!isAdministrator(author)) {
    const refusal = placementRefusal(start.workflowId ?? '', workflow, jobs) ?? signAs(author, workflow, jobs, aliases);
    if (refusal !== undefined) return refusal;
    if (isDeclared(workflow.type) && workflow.args[0] !== undefined) start.input!.payloads![0] = toPayload(workflow.args[0]);
    start.taskQueue = { name: workflow.taskQueue };
    // They are dropped and not refused, because the Web UI copies them from an earlier run.
    attributes = attributes.filter(([name]) => !isReservedAttribute(name));
  }
  const group = jobs[0] ? (jobs[0].quotaGroup ?? DEFAULT_GROUP) : (groupOfQueue(workflow.taskQueue) ?? author.team);
  if (typeof group === 'string') attributes.push(['FeitianQuotaGroup', keyword(group)]);
  start.searchAttributes = attributes.length > 0 ? { indexedFields: Object.fromEntries(attributes) } : null;
  start.header = { fields: { ...start.header?.fields, [STAMP_HEADER]: toPayload(author.stamp) } };
  return undefined;
}

/** Feitian's types run only on Feitian's workers, so that no team's worker can pose as one of them, or get another team's work. */
function placementRefusal(id: string, { type, taskQueue }: Workflow, jobs: readonly Input[]): string | undefined {
  if (isReservedId(id)) return 'this id is reserved for the cluster and its schedules; choose another';
  if (isDeclared(type) && taskQueue !== FEITIAN_QUEUE) return `its task queue must be ${FEITIAN_QUEUE}`;
  const posed = jobs.map(({ pipeline }) => String((pipeline as Input | undefined)?.workflow)).find(isDeclared);
  return posed && `${posed} is a workflow type of Feitian; give the pipeline's workflow another name`;
}

/** Makes the author the user of the documents. A member's job is in the team's quota group, unless it names another. */
function signAs(
  { name, team }: Author,
  { type, args }: Workflow,
  jobs: readonly Input[],
  aliases: readonly (string | undefined)[],
): string | undefined {
  const user = userOfIdentity(name);
  const accepted: unknown[] = [undefined, user, ...aliases.map((alias) => alias && userOfIdentity(alias))];
  const input: Input = isDeclared(type) ? tryOr(() => inputOf(args[0]), {}) : {};
  const rollout: Input = tryOr(() => inputOf(input.rollout), {});
  for (const document of [input, rollout, ...jobs]) {
    if (!accepted.includes(document.user))
      return `its document names the user ${JSON.stringify(document.user)}; remove "user", or set it to ${user}`;
    // A change would break the signature.
    if (input.submitter !== undefined && jobs.length === 0) continue;
    if (jobs.includes(document)) Object.assign(document, { user, quotaGroup: document.quotaGroup ?? team });
    else if (document.user !== undefined) Object.assign(document, { user });
  }
  return undefined;
}
