/** What the cluster does for a machine without being asked. */
import type { Machine } from '../contract.ts';

export interface CareFacts {
  /** Nodes whose Tubo is registered. */
  up: readonly string[];
  drained: readonly string[];
  /** Nodes on which a keeper of this machine is registered. */
  keepers: readonly string[];
}

/** `afterMs`: how long the need must last first. `againMs`: the pause after an attempt. */
export const CARES = {
  /** Its node is lost. A restart of Tubo takes some seconds, and a failover ends the guest. */
  failOver: { afterMs: 10_000, againMs: 20_000 },
  /** A failover has chosen a node, and the keeper did not start there. */
  retryBoot: { afterMs: 10_000, againMs: 60_000 },
  /** Its node is drained. A migration that fails has slowed the guest down. */
  evacuate: { afterMs: 0, againMs: 60_000 },
  /** It has been shut down from inside, and still takes room. */
  release: { afterMs: 3_000, againMs: 20_000 },
  /** A migration was terminated, or the record names a problem that has passed. */
  settle: { afterMs: 10_000, againMs: 20_000 },
};
export type Care = keyof typeof CARES;

/** The start of `stuck` after a failover that failed. */
export const FAILOVER_FAILED = 'its node is lost, and it cannot start elsewhere';

export function careOf({ phase, wanted, node, moveTo, engine, stuck }: Machine, { up, drained, keepers }: CareFacts): Care | undefined {
  if (phase !== undefined) return undefined;
  if (moveTo !== undefined) return 'settle';
  if (wanted === 'stopped') return node === undefined ? undefined : 'release';
  // A guest goes on without the agent of its node.
  if (node === undefined || !(up.includes(node) || keepers.includes(node))) return 'failOver';
  if (stuck?.startsWith(FAILOVER_FAILED) && !keepers.includes(node)) return 'retryBoot';
  if (drained.includes(node) && engine !== 'container') return 'evacuate';
  return stuck !== undefined || keepers.some((each) => each !== node && up.includes(each)) ? 'settle' : undefined;
}
