import { readFileSync } from 'node:fs';
import type { Home } from './home.ts';
import { postgresProcesses } from './kill-postgres.ts';

/**
 * Distinguishes an overloaded Postgres from a frozen or deadlocked one. It reads only /proc, so it works while the disk hangs.
 *
 * @returns a function that says whether Postgres is busy: some process is runnable or waits for the disk, and none has stayed stopped since the last
 * call. Without /proc, Postgres always counts as busy.
 */
export function watchActivity(home: Pick<Home, 'real' | 'sockets'>): () => boolean {
  let stoppedBefore = new Set<string>();
  return () => {
    if (process.platform !== 'linux') return true;
    const samples = postgresProcesses(home).flatMap(sampleOf);
    const stopped = samples.filter(({ state }) => /t/i.test(state)).map(({ progress }) => progress);
    const isFrozen = stopped.some((progress) => stoppedBefore.has(progress));
    stoppedBefore = new Set(stopped);
    // A stopped process that has run since the last call is only being throttled.
    return !isFrozen && samples.some(({ state }) => /[RDTt]/.test(state));
  };
}

/** The process's state letter in /proc: R runnable, D waiting for the disk, T or t stopped. `progress` changes whenever it has run. */
function sampleOf(pid: number): { state: string; progress: string }[] {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    return [{ state: /^State:\s+(\S)/m.exec(status)![1]!, progress: `${pid} ${status.match(/ctxt_switches:.*/g)}` }];
  } catch {
    return []; // the process has exited
  }
}
