/** Decides which automatic maintenance a guest needs: failover, evacuation or cleanup. A worker then starts the workflow for it. */
import type { Guest } from '../contract.ts';

export interface MaintenanceFacts {
  /** Nodes whose Tubo is registered. */
  up: readonly string[];
  drained: readonly string[];
  /** Nodes on which a keeper of this guest is registered. */
  keepers: readonly string[];
}

/** The maintenance actions. `afterMs`: how long the condition must last first. `againMs`: the delay between attempts. */
export const MAINTENANCE = {
  /** The guest's node is lost. The delay leaves time for Tubo to restart, because a failover kills the guest. */
  failOver: { afterMs: 10_000, againMs: 20_000 },
  /** A failover has chosen a node, and the keeper did not start there. */
  retryBoot: { afterMs: 10_000, againMs: 60_000 },
  /** The guest's node is drained. Retries are rare, because even a failed migration slows the guest down. */
  evacuate: { afterMs: 0, againMs: 60_000 },
  /** The guest was shut down from inside, and still holds resources on its node. */
  release: { afterMs: 3_000, againMs: 20_000 },
  /** Cleanup: a migration workflow was terminated, or the record's `stuck` message reports a problem that is over. */
  settle: { afterMs: 10_000, againMs: 20_000 },
};
export type Maintenance = keyof typeof MAINTENANCE;

/** Prefix of `stuck`, the field of a guest's record that describes a lasting problem, after a failed failover. */
export const FAILOVER_FAILED = 'its node is lost, and it cannot start elsewhere';

export function maintenanceFor(
  { phase, wanted, node, moveTo, engine, stuck }: Guest,
  { up, drained, keepers }: MaintenanceFacts,
): Maintenance | undefined {
  if (phase !== undefined) return undefined;
  if (moveTo !== undefined) return 'settle';
  if (wanted === 'stopped') return node === undefined ? undefined : 'release';
  // A guest keeps running without its node's Tubo, so a registered keeper is enough.
  if (node === undefined || !(up.includes(node) || keepers.includes(node))) return 'failOver';
  if (stuck?.startsWith(FAILOVER_FAILED) && !keepers.includes(node)) return 'retryBoot';
  if (drained.includes(node) && engine !== 'container') return 'evacuate';
  return stuck !== undefined || keepers.some((each) => each !== node && up.includes(each)) ? 'settle' : undefined;
}
