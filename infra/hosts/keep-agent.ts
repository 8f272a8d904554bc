/** The parent of a host's agent. It starts the agent again after a crash or a hang, and with the new program during an upgrade. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { pause } from '../../services/base/pause.ts';
import { REMOVED_EXIT_CODE } from './agent-record.ts';
import { type Host, readHost } from './host.ts';

export const HEARTBEAT_MS = 5_000;
/** Counted, and not timed, so that an agent is not killed for the time that its whole host was frozen. */
const MISSED_HEARTBEATS_MAX = 24;
const RESTART_MS = 1_000;

/** Runs until SIGTERM or SIGINT has stopped the host, or until the host is removed from its cluster. */
export async function keepAgent(dir: string): Promise<'stopped' | 'removed'> {
  const stopping = new AbortController();
  for (const name of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(name, () => stopping.abort());
  for (;;) {
    const code = await runOnce(readHost(dir)!, stopping.signal);
    if (code === REMOVED_EXIT_CODE) return 'removed';
    if (stopping.signal.aborted) return 'stopped';
    await pause(RESTART_MS, stopping.signal);
  }
}

async function runOnce({ layout, program }: Host, stopping: AbortSignal): Promise<number | null> {
  mkdirSync(layout.logs, { recursive: true, mode: 0o700 });
  const log = openSync(layout.logOf('agent'), 'a', 0o600);
  const child = spawn(process.execPath, [program, 'agent', '--child', '--dir', layout.dir], {
    cwd: '/',
    detached: true,
    stdio: ['ignore', log, log, 'ipc'],
  });
  closeSync(log);
  let missed = 0;
  const stop = (): void => void child.kill('SIGTERM');
  stopping.addEventListener('abort', stop);
  child.on('message', () => {
    missed = 0;
    if (stopping.aborted) stop();
  });
  const watchdog = setInterval(() => ++missed > MISSED_HEARTBEATS_MAX && child.kill('SIGKILL'), HEARTBEAT_MS);
  try {
    return (await once(child, 'exit'))[0];
  } finally {
    clearInterval(watchdog);
    stopping.removeEventListener('abort', stop);
  }
}
