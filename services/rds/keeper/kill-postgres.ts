import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { sendSignal } from '../../base/process.ts';
import type { Home } from './home.ts';

const PROGRAMS = /^(postgres|postmaster|pg_\w+|initdb)\n$/;

/**
 * Kills every Postgres process that works in an instance's directories, including frozen ones and those of an earlier keeper. On Linux it only reads
 * /proc, synchronously, so that it works while the disk hangs. A process that is stuck in the kernel dies as soon as it returns.
 */
export function killPostgres(home: Pick<Home, 'real' | 'sockets'>): void {
  for (const pid of postgresProcesses(home)) sendSignal(pid, 'SIGKILL');
}

/** `real` is the actual path of the instance's directory, and `sockets` the directory of Postgres's socket. */
export const postgresProcesses = ({ real, sockets }: Pick<Home, 'real' | 'sockets'>): number[] =>
  process.platform === 'linux' ? workingIn([real, sockets]) : fromPidFiles(real);

function workingIn(directories: readonly string[]): number[] {
  const isPostgresInside = (pid: string): boolean => {
    try {
      if (!PROGRAMS.test(readFileSync(`/proc/${pid}/comm`, 'utf8'))) return false;
      const cwd = `${readlinkSync(`/proc/${pid}/cwd`)}/`;
      return directories.some((directory) => cwd.startsWith(`${directory}/`));
    } catch {
      return false; // the process has exited, or belongs to another user
    }
  };
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && isPostgresInside(name))
    .map(Number);
}

/** Finds only postmasters, whose children exit with them. A stale pid file may name any process, so only those newer than the keeper count. */
function fromPidFiles(directory: string): number[] {
  return readdirSync(directory).flatMap((name) => {
    try {
      const [pid, , startedSeconds] = readFileSync(`${directory}/${name}/postmaster.pid`, 'utf8').split('\n').map(Number);
      return startedSeconds! >= performance.timeOrigin / 1_000 - 1 ? [Math.abs(pid!)] : [];
    } catch {
      return [];
    }
  });
}
