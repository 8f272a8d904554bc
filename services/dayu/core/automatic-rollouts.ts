/**
 * Ids of the rollouts that masters start to replace lost instances (`after`) or to follow a scaling rule (`by-rule`). The workflow id includes the
 * latest rollout at the time of the decision. So all masters choose the same id, and a decision that a newer rollout has made stale can be refused.
 */
import { type RolloutRecord, rolloutWorkflowId } from '../contract.ts';

export const AUTOMATIC_USER = 'dayu';

type Run = Pick<RolloutRecord, 'workflowId' | 'user'>;

const suffixOf = (last: RolloutRecord | undefined): string => (last?.runId ?? 'none').slice(-8);

export const automaticRolloutId = (application: string, kind: 'after' | 'by-rule', last: RolloutRecord | undefined): string =>
  rolloutWorkflowId(application, `${kind}-${suffixOf(last)}`);

/** Also used as a Postgres regular expression. */
export const AUTOMATIC_ID = /-(after|by-rule)-.{1,8}$/;

export const isAutomatic = ({ workflowId, user }: Run): boolean => user === AUTOMATIC_USER && AUTOMATIC_ID.test(workflowId);

export const isStaleAutomaticRollout = (run: Run, last: RolloutRecord | undefined): boolean =>
  isAutomatic(run) && !run.workflowId.endsWith(`-${suffixOf(last)}`);
