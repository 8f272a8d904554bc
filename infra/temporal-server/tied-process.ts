import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';

/** A subshell waits on a pipe from this process. If the pipe closes without a line, this process has died, and the subshell kills the program. */
const TIE = '(trap "" INT TERM HUP; read -r line <&3 || kill -KILL $$) >/dev/null 2>&1 & exec "$@" 3<&-';

export interface TiedProcess {
  readonly pid: number;
  /** `reason` has the exit status and the last line of output. */
  readonly ended: Promise<{ isSuccess: boolean; reason: string }>;
  /** Sends SIGTERM, and SIGKILL after `graceMs`. */
  stop(graceMs: number): Promise<void>;
}

/** Runs a program that can't outlive this process. It does not inherit the variables that would override the configuration of Temporal's programs. */
export function startTied(command: readonly string[], env: Record<string, string>, onLine: (line: string) => void = () => {}): TiedProcess {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(TEMPORAL_|SQL_|OTEL_|https?_proxy$)/i.test(name));
  const child = spawn('/bin/sh', ['-c', TIE, 'sh', ...command], {
    env: { ...Object.fromEntries(inherited), ...env },
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
  });
  const tie = (child.stdio[3] as Duplex).on('error', () => {});
  child.once('exit', () => tie.end('\n', () => tie.destroy()));
  let lastLine = '';
  for (const input of [child.stdout!, child.stderr!])
    createInterface({ input }).on('line', (line) => {
      // The lines of a Go stack trace are indented or have no spaces.
      if (/^\S+\s/.test(line)) lastLine = line;
      onLine(line);
    });
  const ended: TiedProcess['ended'] = new Promise((resolve) => {
    child.once('error', ({ message }) => resolve({ isSuccess: false, reason: message }));
    child.once('close', (code, signal) =>
      resolve({ isSuccess: code === 0, reason: signal ?? `exit code ${code}: ${lastLine.slice(-1_000)}` }),
    );
  });
  return {
    pid: child.pid!,
    ended,
    async stop(graceMs) {
      child.kill(graceMs > 0 ? 'SIGTERM' : 'SIGKILL');
      const timer = setTimeout(() => child.kill('SIGKILL'), graceMs);
      await ended;
      clearTimeout(timer);
    },
  };
}
