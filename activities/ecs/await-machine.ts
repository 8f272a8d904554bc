import { Keepers, Machines } from '../../services/ecs/client.ts';
import { EcsError, type Engine, type Machine } from '../../services/ecs/contract.ts';
import { problemsOf } from '../../services/ecs/core/findings.ts';
import { SHUTDOWN_MS_MAX } from '../../services/ecs/core/service.ts';
import type { KeeperStatus } from '../../services/ecs/keeper-contract.ts';
import { beating } from '../beating.ts';
import type { EcsServices } from './services.ts';

const LOOK_MS = 100;
const FAILURES_MAX = 3;
/** Dayu restarts a keeper within this time. */
const SILENT_MS_MAX = 30_000;
const BOOT_MS_MAX: Record<Engine, number> = { kvm: 5 * 60_000, container: 5 * 60_000, emulation: 20 * 60_000 };

export function createAwaitMachine(services: EcsServices) {
  /** Polls until the guest reaches `goal`. @returns its keeper's status; null if the keeper is silent during a stop. Failures: GuestFailed. */
  return ({ machine, goal }: { machine: Machine; goal: 'running' | 'stopped' }): Promise<KeeperStatus | null> =>
    beating(async ({ tell, sleep }) => {
      const limitMs = goal === 'running' ? BOOT_MS_MAX[machine.engine] : SHUTDOWN_MS_MAX + SILENT_MS_MAX;
      const failed = (why: string): EcsError => new EcsError('GuestFailed', `${why}; see: feitian ecs logs ${machine.name}`);
      const beganMs = performance.now();
      for (let heardMs = beganMs; ; await sleep(LOOK_MS)) {
        const status = await new Keepers(services).status(machine);
        const nowMs = performance.now();
        if (status) heardMs = nowMs;
        if (status?.state === goal && status.revision >= machine.revision) return status;
        if (nowMs - heardMs > SILENT_MS_MAX) {
          if (goal === 'stopped') return null;
          throw failed(`the keeper of ${machine.name} on ${machine.node} does not answer`);
        }
        if (goal === 'running' && status?.state === 'stopped') {
          if (status.failures >= FAILURES_MAX) throw failed(`${machine.name} does not boot: ${status.problem}`);
          if ((await new Machines(services.nuwa).get(machine.name)).wanted === 'stopped')
            throw failed(`${machine.name} has shut itself down`);
        }
        if (nowMs - beganMs > limitMs) {
          const what = goal === 'running' ? 'accepts no login' : 'has not ended';
          throw failed([`${machine.name} ${what} after ${limitMs / 1_000} s`, ...problemsOf(machine, status, Date.now())].join(': '));
        }
        tell(status?.state ?? 'no answer');
      }
    });
}
