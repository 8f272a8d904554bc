/**
 * Rollouts that the masters start: to replace lost instances (`after`), or to follow a scaling rule (`by-rule`). The workflow id names the rollout that was the
 * last one when the master decided. So all masters choose the same id, and a decision that another rollout has overtaken can be refused.
 */
import { type RolloutRecord, rolloutWorkflowId } from '../contract.ts';

export const AUTOMATIC_USER = 'dayu';

type Run = Pick<RolloutRecord, 'workflowId' | 'user'>;

const suffixOf = (last: RolloutRecord | undefined): string => (last?.runId ?? 'none').slice(-8);

export const automaticRolloutId = (application: string, kind: 'after' | 'by-rule', last: RolloutRecord | undefined): string =>
  rolloutWorkflowId(application, `${kind}-${suffixOf(last)}`);

/** Also valid in Postgres. */
export const AUTOMATIC_ID = /-(after|by-rule)-.{1,8}$/;

export const isAutomatic = ({ workflowId, user }: Run): boolean => user === AUTOMATIC_USER && AUTOMATIC_ID.test(workflowId);

export const isOvertaken = (run: Run, last: RolloutRecord | undefined): boolean =>
  isAutomatic(run) && !run.workflowId.endsWith(`-${suffixOf(last)}`);
