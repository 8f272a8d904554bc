/** The state of a machine, and what is wrong with it. */
import type { Machine } from '../contract.ts';
import type { KeeperStatus } from '../keeper-contract.ts';

/** `unknown`: its keeper does not answer, so the guest may or may not run. */
export type MachineState = 'creating' | 'starting' | 'running' | 'migrating' | 'stopping' | 'stopped' | 'failed' | 'unknown' | 'removing';

/** Pangu replaces a server that has failed within this time. */
const DISK_WAIT_MS_MIN = 5_000;

/** `keeper`: on the node of the record, if it answers. */
export function stateOf({ phase, wanted, node }: Machine, keeper: KeeperStatus | undefined): MachineState {
  if (phase) return phase;
  if (node === undefined) return wanted === 'stopped' ? 'stopped' : 'failed';
  if (!keeper) return 'unknown';
  if (keeper.state === 'arriving' || keeper.state === 'leaving') return 'migrating';
  if (wanted === 'stopped') return keeper.state === 'stopped' ? 'stopped' : 'stopping';
  if (keeper.state !== 'stopped') return keeper.state;
  return keeper.failures > 0 ? 'failed' : 'starting';
}

/** For a machine with a `phase` and without a workflow. */
export const halfMade = ({ name, phase }: Machine): string =>
  `${name} is only half ${phase === 'creating' ? 'made' : 'removed'}; this removes it: feitian ecs remove ${name}`;

export function problemsOf(machine: Machine, keeper: KeeperStatus | undefined, nowMs: number): string[] {
  const { node, stuck } = machine;
  const { diskWait, problem, unbridged } = keeper ?? {};
  const waitMs = diskWait ? nowMs - diskWait.sinceMs : 0;
  return [
    stateOf(machine, keeper) === 'unknown' &&
      `its keeper on ${node} does not answer; after a restore, run: feitian ecs start ${machine.name}`,
    stuck,
    problem,
    unbridged && `the nodes do not reach it: ${unbridged}`,
    waitMs >= DISK_WAIT_MS_MIN && `its disk has waited for Pangu for ${Math.round(waitMs / 1_000)} s: ${diskWait!.why}`,
  ].filter((each) => typeof each === 'string');
}
