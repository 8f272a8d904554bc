import { AsyncLocalStorage } from 'node:async_hooks';
import type { Capability } from '../services/zhongkui/contract.ts';

export interface ActivityCaller {
  name: string;
  cluster: string;
  capabilities: readonly Capability[];
  /** Also knows what the caller's team owns. */
  may(operation: string, resource: string): boolean;
}

/** Who has started the running activity's workflow through the gate. Unset if the activity may use the cluster's own rights. */
export const activityCaller = new AsyncLocalStorage<ActivityCaller>();
