import { succeeds } from '../../../services/base/errors.ts';
import type { Logger } from '../../../services/base/log.ts';
import { type HostStatus, PROBE_MS } from '../../../services/hosts/status-contract.ts';
import { isRoleName } from '../../roles/all.ts';
import { processName } from '../../supervisor/process-run.ts';
import type { SupervisedProcess } from '../../supervisor/supervised-process.ts';
import { type Supervisor, statusOf } from '../../supervisor/supervisor.ts';
import { isSilent, openSocketDirectory } from './liveness.ts';

export const WATCHDOG_INTERVAL_MS = 3_000;
/** 90 seconds, like the watchdog of a systemd unit. Probes are counted instead of time, so that a host that was frozen as a whole kills nothing when it wakes up. */
export const FAILED_PROBES_MAX = 18;

export const supervisedBy = (supervisor: Supervisor): SupervisedProcess[] =>
  supervisor.statuses().flatMap(({ role, node, instance }) => supervisor.named(processName(role, node ?? instance)) ?? []);

export const rolesOf = ({ spec }: SupervisedProcess): string[] => (spec.ready === 'message' ? spec.args.filter(isRoleName) : [spec.role]);

/** Probes the processes that an agent supervises, and kills those that hang. The supervisor then starts them again. */
export function createLocalProcesses(supervisor: Supervisor, dir: string, log: Logger, probeMs = PROBE_MS - 1_000) {
  const sockets = openSocketDirectory(dir);
  let failedProbes = new Map<number, number>();

  const hangs = async ({ state, run, spec: { ready } }: SupervisedProcess): Promise<boolean> => {
    if (state !== 'ready' || !run) return false;
    if (ready === 'message') return await isSilent(sockets, run.pid, probeMs);
    return !(await succeeds(ready(AbortSignal.timeout(probeMs))));
  };

  const list = (): Promise<HostStatus['processes']> =>
    Promise.all(
      supervisedBy(supervisor).map(async (process) => {
        const { role, pid, state, uptimeMs, restarts } = statusOf(process);
        return { name: role, roles: rolesOf(process), pid, uptimeMs, restarts, state: (await hangs(process)) ? 'silent' : state };
      }),
    );

  const killHung = async (pid: number): Promise<void> => {
    const process = supervisedBy(supervisor).find(({ run }) => run?.pid === pid);
    const run = process?.run;
    if (!process || !(await hangs(process))) return;
    log.warn({ process: process.name, hungPid: pid }, 'process.hung');
    run!.signal('SIGKILL');
  };

  const watchdogRound = async (): Promise<void> => {
    const silent = (await list()).filter(({ state }) => state === 'silent');
    failedProbes = new Map(silent.map(({ pid }) => [pid!, (failedProbes.get(pid!) ?? 0) + 1]));
    for (const [pid, count] of failedProbes) if (count >= FAILED_PROBES_MAX) await killHung(pid);
  };
  return { list, killHung, watchdogRound };
}
