/** Ensures that a runner (the process of a container) and all processes in its group end, at the latest when Tubo ends. */
import { spawn } from 'node:child_process';

/** File descriptor of a pipe whose other end only Tubo holds. */
export const GUARD_FD = 4;

/** The pids of this process and its helpers: the guard shell, and the fork server that starts commands (fork-server.ts). */
export const ownPids = new Set([process.pid]);

/** Starts a shell that waits until the pipe closes, which happens when Tubo dies. The shell then kills this process group, including itself. */
export function guardGroup(): void {
  const shell = spawn('/bin/sh', ['-c', 'read -r _; kill -9 0'], { stdio: [GUARD_FD, 'ignore', 'ignore'], env: {} });
  shell.on('error', killOwnGroup);
  shell.unref();
  if (shell.pid !== undefined) ownPids.add(shell.pid);
}

/** This process is the group leader, so the group has its pid. */
export function killOwnGroup(): void {
  process.kill(-process.pid, 'SIGKILL');
}
