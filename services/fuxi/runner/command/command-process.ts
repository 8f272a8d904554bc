/** The process that runs a task's command, and how to start it with Node's `spawn`. fork-server.ts has a faster way. */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { closeSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';

export interface CommandStart {
  command: readonly string[];
  directory: string;
  env: Record<string, string>;
  /** If false, the command's stdin is empty. */
  hasInput: boolean;
}

export type CommandUser = Pick<SpawnOptions, 'uid' | 'gid'>;

export interface Exit {
  exitCode: number | null;
  signal: string | null;
}

export interface CommandProcess {
  readonly pid: number | undefined;
  readonly stdin: Writable | null;
  readonly stdout: Readable;
  readonly stderr: Readable;
  /** Rejects with the system's error if the program could not be started. */
  readonly exited: Promise<Exit>;
  kill(): void;
}

export const exitOf = (child: ChildProcess): Promise<Exit> =>
  new Promise((resolve, reject) => {
    child.on('error', reject).on('exit', (exitCode, signal) => resolve({ exitCode, signal }));
  });

/** @param errors the descriptors of a pipe for standard error, which this function takes over */
export function spawnCommand(start: CommandStart, user: CommandUser = {}, errors?: { read: number; write: number }): CommandProcess {
  const { command, directory, env, hasInput } = start;
  const child = spawn(command[0]!, command.slice(1), {
    ...user,
    cwd: directory,
    env,
    stdio: [hasInput ? 'pipe' : 'ignore', 'pipe', errors?.write ?? 'pipe'],
  });
  if (errors) closeSync(errors.write);
  const stderr = errors ? new Socket({ fd: errors.read, writable: false }) : child.stderr!;
  const exited = exitOf(child);
  return { pid: child.pid, stdin: child.stdin, stdout: child.stdout!, stderr, exited, kill: () => child.kill('SIGKILL') };
}
