/** The second half of `init` and `join`: starts the agent, under systemd or in the foreground, and waits until the host is ready. */
import { messageOf } from '../../../services/base/errors.ts';
import { lockHolder } from '../../../services/base/file-lock.ts';
import type { Host } from '../../directory/host-file.ts';
import { keeperLockOf } from '../../hosts/agent-record.ts';
import { say } from '../../terminal/action.ts';
import { runInForeground } from './agent.ts';
import { awaitReady } from './await-ready.ts';
import type { HostFlags } from './host-options.ts';
import { installUnit, updateUnit } from './host-unit.ts';

const NO_PROGRESS_MS_MAX = 10 * 60_000;

/** `fill` runs beside the starting agent, which waits for it. If it or the start fails in the foreground, the host stops. */
export async function runHost(
  host: Host,
  { foreground }: HostFlags,
  report: () => Promise<void> | void,
  fill: (host: Host) => Promise<void> = async () => {},
): Promise<void> {
  const { dir } = host.layout;
  const isRunning = (await lockHolder(keeperLockOf(dir))) !== undefined;
  say(isRunning ? `${host.member.name} is already running` : `starting ${host.member.name}; its logs are in ${host.layout.logs}`);
  if (foreground && !isRunning) {
    fill(host)
      .then(() => awaitReady(host, Number.POSITIVE_INFINITY))
      .catch((error) => {
        say(`feitian: ${messageOf(error)}`);
        process.once('exit', () => (process.exitCode = 1));
        process.kill(process.pid, 'SIGTERM');
        return new Promise(() => {});
      })
      .then(report)
      .catch((error) => say(`feitian: ${messageOf(error)}`));
    return await runInForeground(dir);
  }
  await (isRunning ? updateUnit(host) : installUnit(host));
  await fill(host);
  await awaitReady(host, NO_PROGRESS_MS_MAX);
  await report();
}
