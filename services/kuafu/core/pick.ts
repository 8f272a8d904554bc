import type { PickRule } from '../contract.ts';

export interface InstanceStatus {
  tried(address: string): boolean;
  isHealthy(address: string): boolean;
}

export interface InstanceChoice {
  address: string;
  /** There are other instances that this call has not tried. */
  othersLeft: boolean;
}

/** State that a client keeps between choices. */
export interface PickState {
  /** Increases with each choice. Clients start at different values; otherwise all first calls would go to the same instance. */
  turn: number;
  /** The last chosen instance. Only the sticky rule `one` uses it. */
  current: string | undefined;
}

/**
 * Load balancing: chooses the instance for a call. Two preferences outrank the rule (`roundRobin`, or `one`: stay with one instance): an instance
 * that this call has not tried yet, and then one that is healthy (connectable and recently responsive). If all are unhealthy, one is called anyway,
 * which is how the first to recover is found. `addresses` must not be empty.
 */
export function pickInstance(rule: PickRule, addresses: readonly string[], instances: InstanceStatus, state: PickState): InstanceChoice {
  const turn = state.turn++;
  let best = addresses[0]!;
  let bestRank = -1;
  let untried = 0;
  for (let i = 0; i < addresses.length; i++) {
    const address = addresses[(turn + i) % addresses.length]!;
    const isUntried = !instances.tried(address);
    if (isUntried) untried++;
    const stays = rule === 'one' && address === state.current;
    const rank = (isUntried ? 4 : 0) + (instances.isHealthy(address) ? 2 : 0) + (stays ? 1 : 0);
    if (rank <= bestRank) continue; // ties go to the first in round-robin order
    best = address;
    bestRank = rank;
  }
  if (rule === 'one') state.current = best;
  return { address: best, othersLeft: untried > 1 };
}
