/**
 * Derives a guest's displayed state and its problems from its record (desired state) and the status that its keeper reports. `stuck` says why the
 * last automatic failover or migration failed, and `unbridged` why the hosts cannot reach the guest through their bridge.
 */
import type { Guest } from '../contract.ts';
import type { KeeperStatus } from '../keeper-contract.ts';

/** `unknown`: the keeper does not answer, so the guest may or may not be running. */
export type GuestState = 'creating' | 'starting' | 'running' | 'migrating' | 'stopping' | 'stopped' | 'failed' | 'unknown' | 'removing';

/** Shorter disk stalls are not reported: Pangu replaces a failed server within this time. */
const DISK_WAIT_MS_MIN = 5_000;

/** `keeper`: the status of the keeper on the record's node, if it answers. */
export function stateOf({ phase, wanted, node }: Guest, keeper: KeeperStatus | undefined): GuestState {
  if (phase) return phase;
  if (node === undefined) return wanted === 'stopped' ? 'stopped' : 'failed';
  if (!keeper) return 'unknown';
  if (keeper.state === 'arriving' || keeper.state === 'leaving') return 'migrating';
  if (wanted === 'stopped') return keeper.state === 'stopped' ? 'stopped' : 'stopping';
  if (keeper.state !== 'stopped') return keeper.state;
  return keeper.failures > 0 ? 'failed' : 'starting';
}

/** Message for a guest that is still in the `phase` creating or removing, although no workflow is at work on it. */
export const unfinishedMessage = ({ name, phase }: Guest): string =>
  `${name} is only half ${phase === 'creating' ? 'made' : 'removed'}; this removes it: feitian ecs remove ${name}`;

export function problemsOf(guest: Guest, keeper: KeeperStatus | undefined, nowMs: number): string[] {
  const { node, stuck } = guest;
  const { diskWait, problem, unbridged } = keeper ?? {};
  const waitMs = diskWait ? nowMs - diskWait.sinceMs : 0;
  return [
    stateOf(guest, keeper) === 'unknown' && `its keeper on ${node} does not answer; after a restore, run: feitian ecs start ${guest.name}`,
    stuck,
    problem,
    unbridged && `the nodes do not reach it: ${unbridged}`,
    waitMs >= DISK_WAIT_MS_MIN && `its disk has waited for Pangu for ${Math.round(waitMs / 1_000)} s: ${diskWait!.why}`,
  ].filter((each) => typeof each === 'string');
}
