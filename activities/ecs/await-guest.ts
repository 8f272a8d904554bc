import { Guests, Keepers } from '../../services/ecs/client.ts';
import { EcsError, type Engine, type Guest } from '../../services/ecs/contract.ts';
import { problemsOf } from '../../services/ecs/core/findings.ts';
import { SHUTDOWN_MS_MAX } from '../../services/ecs/core/service.ts';
import type { KeeperStatus } from '../../services/ecs/keeper-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { EcsServices } from './services.ts';

const POLL_MS = 100;
const FAILURES_MAX = 3;
/** How long a keeper may fail to answer. Dayu restarts a crashed one within this time. */
const SILENT_MS_MAX = 30_000;
const BOOT_MS_MAX: Record<Engine, number> = { kvm: 5 * 60_000, container: 5 * 60_000, emulation: 20 * 60_000 };

export function createAwaitGuest(services: EcsServices) {
  /** Polls the guest's keeper until `goal`. @returns the status; null if the keeper doesn't answer during a stop. Failures: GuestFailed. */
  return ({ machine: guest, goal }: { machine: Guest; goal: 'running' | 'stopped' }): Promise<KeeperStatus | null> =>
    withHeartbeats(async ({ report: tell, sleep }) => {
      const limitMs = goal === 'running' ? BOOT_MS_MAX[guest.engine] : SHUTDOWN_MS_MAX + SILENT_MS_MAX;
      const failed = (why: string): EcsError => new EcsError('GuestFailed', `${why}; see: feitian ecs logs ${guest.name}`);
      const startedMs = performance.now();
      for (let lastAnswerMs = startedMs; ; await sleep(POLL_MS)) {
        const status = await new Keepers(services).status(guest);
        const nowMs = performance.now();
        if (status) lastAnswerMs = nowMs;
        if (status?.state === goal && status.revision >= guest.revision) return status;
        if (nowMs - lastAnswerMs > SILENT_MS_MAX) {
          if (goal === 'stopped') return null;
          throw failed(`the keeper of ${guest.name} on ${guest.node} does not answer`);
        }
        if (goal === 'running' && status?.state === 'stopped') {
          if (status.failures >= FAILURES_MAX) throw failed(`${guest.name} does not boot: ${status.problem}`);
          if ((await new Guests(services.nuwa).get(guest.name)).wanted === 'stopped') throw failed(`${guest.name} has shut itself down`);
        }
        if (nowMs - startedMs > limitMs) {
          const what = goal === 'running' ? 'accepts no login' : 'has not ended';
          throw failed([`${guest.name} ${what} after ${limitMs / 1_000} s`, ...problemsOf(guest, status, Date.now())].join(': '));
        }
        tell(status?.state ?? 'no answer');
      }
    });
}
