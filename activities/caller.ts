import { AsyncLocalStorage } from 'node:async_hooks';
import type { Capability } from '../services/zhongkui/contract.ts';
import type { Principal } from '../workflows/rights/needs.ts';

/** Who has started the running activity's workflow through the gate. Unset if the activity may use the cluster's own rights. */
export const activityCaller = new AsyncLocalStorage<Principal & { capabilities: readonly Capability[] }>();
