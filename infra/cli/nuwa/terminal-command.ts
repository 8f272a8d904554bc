/**
 * A command that keeps the terminal, so that it can ask for a password, and Ctrl-C and Ctrl-Z reach it. For that it must stay in the session and process group
 * of its caller, with the shell and others. So its processes can't be ended as a group. They are found by a variable in their environment, or, on systems that
 * don't show it, by their parents.
 */
import { execFile, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { newId } from '../../../services/base/ids.ts';

/** `$0`: the variable; `$1`: the pid of the command, if it has not ended. */
const FUNCTIONS = `
below() { for pid; do echo "$pid"; below $(pgrep -P "$pid"); done; }
all() { { grep -lsF "$0=" /proc/[0-9]*/environ | tr -dc '0-9\\n'; below $1; } | sort -u; }`;

/** Several times, as a process may have started another one just before it was killed. */
const KILL = 'for round in 1 2 3; do kill -s KILL $(all); done';

/** Whether this process has a terminal, also if its input and output are files. */
export function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return false;
  }
}

export class TerminalCommand {
  /** For the environment of the command. */
  readonly variable = `FEITIAN_LOCK_${newId()}`;

  /** `pid`: of the command, if it has not ended. */
  signal(pid: number | undefined, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const script = signal === 'SIGKILL' ? KILL : 'kill -s TERM $(all)';
    return new Promise((resolve) => {
      // It fails if there are no processes any more.
      execFile('/bin/sh', ['-c', `${FUNCTIONS}\n${script}`, this.variable, `${pid ?? ''}`], () => resolve());
    });
  }

  /** Ends the command when this process dies, like `guardGroup`. @returns a function that stops the guardian */
  guard(pid: number, graceMs: number): () => void {
    const script = `${FUNCTIONS}\nread -r _ && exit; kill -s TERM $(all) || exit; sleep "$2"; ${KILL}`;
    const guardian = spawn('/bin/sh', ['-c', script, this.variable, `${pid}`, `${graceMs / 1000}`], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    guardian.on('error', () => {});
    guardian.stdin.on('error', () => {});
    guardian.unref();
    return () => guardian.stdin.end('\n');
  }
}
