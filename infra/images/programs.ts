/** Finds and runs the external programs that make or convert disk images for ECS. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { succeedsSync, tryOr } from '../../services/base/errors.ts';
import { EcsError } from '../../services/ecs/contract.ts';

const DEBIAN_PACKAGES = {
  fakeroot: 'fakeroot',
  gzip: 'gzip',
  mke2fs: 'e2fsprogs',
  mmdebstrap: 'mmdebstrap',
  'qemu-img': 'qemu-utils',
  xz: 'xz-utils',
  zstd: 'zstd',
};
export type Program = keyof typeof DEBIAN_PACKAGES;

/** Also searched, because Debian has these only in root's PATH. */
const SYSTEM_DIRECTORIES = ['/usr/sbin', '/sbin'];
/** Number of a program's last output lines that an error shows. */
const ERROR_LINES = 8;

export function findProgram(name: string): string | undefined {
  const directories = [...(process.env.PATH ?? '').split(delimiter).filter(Boolean), ...SYSTEM_DIRECTORIES];
  return directories.map((directory) => join(directory, name)).find(isExecutable);
}

function isExecutable(path: string): boolean {
  return succeedsSync(() => accessSync(path, constants.X_OK));
}

/** Throws one error that lists all missing programs. `purpose` completes "must be installed to …". */
export function requirePrograms(purpose: string, programs: readonly Program[]): void {
  const missing = programs.filter((program) => !findProgram(program));
  if (missing.length === 0) return;
  const install = `apt-get install ${missing.map((program) => DEBIAN_PACKAGES[program]).join(' ')}`;
  throw new EcsError('ProgramMissing', `${missing.join(' and ')} must be installed to ${purpose}; on Debian: ${install}`);
}

export class ProgramFailed extends Error {
  readonly exitCode: number | null;
  /** The last lines of its standard error. */
  readonly output: string;

  constructor(program: string, exitCode: number | null, output: string) {
    super(`${program} failed: ${output || (exitCode === null ? 'it was killed' : `exit code ${exitCode}`)}`);
    this.exitCode = exitCode;
    this.output = output;
  }
}

interface RunOptions {
  signal?: AbortSignal;
  env?: Record<string, string>;
  /** Gets each line of standard error. */
  onLine?: (line: string) => void;
}

/**
 * Runs a program to its end and returns its standard output. Unlike `runProgram`, an abort sends SIGINT to the program and all its
 * children and waits for them: mmdebstrap has to unmount, and nothing may still write to a directory that is being removed.
 */
export async function runImageTool(program: string, args: readonly string[], { signal, env, onLine }: RunOptions = {}): Promise<string> {
  signal?.throwIfAborted();
  const child = spawn(findProgram(program) ?? program, args, {
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, LC_ALL: 'C', ...env },
  });
  let lines: string[] = [];
  createInterface(child.stderr).on('line', (line) => {
    if (line.trim() !== '') lines = [...lines, line].slice(-ERROR_LINES);
    onLine?.(line);
  });
  const stop = (): void => {
    tryOr(() => process.kill(-child.pid!, 'SIGINT'), false); // The program may have just ended.
  };
  signal?.addEventListener('abort', stop);
  try {
    const [output, [exitCode]] = await Promise.all([text(child.stdout), once(child, 'close')]);
    signal?.throwIfAborted();
    if (exitCode !== 0) throw new ProgramFailed(program, exitCode, lines.join('\n'));
    return output;
  } finally {
    signal?.removeEventListener('abort', stop);
  }
}
