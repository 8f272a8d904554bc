import { AsyncLocalStorage } from 'node:async_hooks';
import { ApplicationFailure } from '@temporalio/common';
import type { Capability } from '../services/zhongkui/contract.ts';

export interface ActivityCaller {
  name: string;
  cluster: string;
  capabilities: readonly Capability[];
  /** Also knows what the caller's team owns. */
  may(operation: string, resource: string): boolean;
}

/** `unknown` is for an activity that does not get its workflow's stamp. */
const callers = new AsyncLocalStorage<ActivityCaller | 'cluster' | 'unknown'>();

export const runAs = <Result>(caller: ActivityCaller | 'cluster' | 'unknown', work: () => Result): Result => callers.run(caller, work);

/**
 * Who has started the running activity's workflow through the gate. Undefined if the activity may use the cluster's own rights.
 * It fails in an activity that can't know, on clusters without a gate too, so that a check of rights is never skipped unnoticed.
 */
export function activityCaller(): ActivityCaller | undefined {
  const caller = callers.getStore();
  if (caller === 'unknown')
    throw ApplicationFailure.nonRetryable(
      'this activity checks rights, but workflows/rights/stamp.ts does not list it',
      'PermissionDenied',
    );
  return caller === 'cluster' ? undefined : caller;
}
