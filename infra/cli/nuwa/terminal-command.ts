/**
 * For `feitian nuwa lock`: sends signals to the user's command when that command uses the terminal, to prompt for a password or receive Ctrl-C and
 * Ctrl-Z. Such a command stays in its caller's session and process group, along with the shell, so it cannot be killed as a group. Instead, its
 * processes are found by a marker variable in their environment or, on systems without /proc, through their parents.
 */

import { execFile, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { succeedsSync } from '../../../services/base/errors.ts';
import { newId } from '../../../services/base/ids.ts';

/** Shell functions that list the command's processes. `$0` is the marker variable, and `$1` the command's pid if it still runs. */
const FUNCTIONS = `
below() { for pid; do echo "$pid"; below $(pgrep -P "$pid"); done; }
all() { { grep -lsF "$0=" /proc/[0-9]*/environ | tr -dc '0-9\\n'; below $1; } | sort -u; }`;

/** Kills in several rounds, because a process may have forked just before it was killed. */
const KILL = 'for round in 1 2 3; do kill -s KILL $(all); done';

/** Whether this process has a controlling terminal, even if its stdin and stdout are redirected. */
export function hasTerminal(): boolean {
  return succeedsSync(() => closeSync(openSync('/dev/tty', 'r')));
}

export class TerminalCommand {
  /** The marker variable to set in the command's environment. */
  readonly variable = `FEITIAN_LOCK_${newId()}`;

  /** Signals all of the command's processes. `pid` is undefined once the command itself has ended. */
  signal(pid: number | undefined, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const script = signal === 'SIGKILL' ? KILL : 'kill -s TERM $(all)';
    return new Promise((resolve) => {
      // Ignore the exit code: the script fails if no processes are left.
      execFile('/bin/sh', ['-c', `${FUNCTIONS}\n${script}`, this.variable, `${pid ?? ''}`], () => resolve());
    });
  }

  /**
   * Starts a watchdog shell that kills the command if this process dies, which the shell sees as the end of its stdin. @returns a function to stop it
   */
  guard(pid: number, graceMs: number): () => void {
    const script = `${FUNCTIONS}\nread -r _ && exit; kill -s TERM $(all) || exit; sleep "$2"; ${KILL}`;
    const watchdog = spawn('/bin/sh', ['-c', script, this.variable, `${pid}`, `${graceMs / 1000}`], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    watchdog.on('error', () => {});
    watchdog.stdin.on('error', () => {});
    watchdog.unref();
    return () => watchdog.stdin.end('\n');
  }
}
