import { readFileSync } from 'node:fs';
import type { Home } from './home.ts';
import { postgresProcesses } from './kill-postgres.ts';

/**
 * Tells an overloaded Postgres from one that is frozen or deadlocked. It reads only /proc, so it works while the disk hangs.
 *
 * @returns a function that says whether a process runs, or waits for a processor or the disk, and none has stayed stopped since the last call. Without /proc
 * that is unknown, and Postgres counts as busy.
 */
export function watchActivity(home: Pick<Home, 'real' | 'sockets'>): () => boolean {
  let stoppedBefore = new Set<string>();
  return () => {
    if (process.platform !== 'linux') return true;
    const samples = postgresProcesses(home).flatMap(sampleOf);
    const stopped = samples.filter(({ state }) => /t/i.test(state)).map(({ progress }) => progress);
    const isFrozen = stopped.some((progress) => stoppedBefore.has(progress));
    stoppedBefore = new Set(stopped);
    // A process that was stopped and has run since is being throttled.
    return !isFrozen && samples.some(({ state }) => /[RDTt]/.test(state));
  };
}

/** `progress` changes whenever the process has run. */
function sampleOf(pid: number): { state: string; progress: string }[] {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    return [{ state: /^State:\s+(\S)/m.exec(status)![1]!, progress: `${pid} ${status.match(/ctxt_switches:.*/g)}` }];
  } catch {
    return []; // it has ended
  }
}
