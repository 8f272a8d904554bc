import { type RunningProcess, runningProcesses } from '../../base/running-processes.ts';

/** Each instance with a memory limit asks twice a second. They share one list of processes, or the cost would be quadratic. */
const LIST_AGE_MS_MAX = 900;
let latest: { atMs: number; processes: Promise<RunningProcess[]> } | undefined;

/** The list is read again if it lacks one of the groups, which may have just started. */
async function recentProcesses(groups: readonly number[]): Promise<RunningProcess[]> {
  const known = latest && performance.now() - latest.atMs < LIST_AGE_MS_MAX ? await latest.processes : [];
  if (groups.every((wanted) => known.some(({ group }) => group === wanted))) return known;
  latest = { atMs: performance.now(), processes: runningProcesses() };
  return latest.processes;
}

/** Memory use of each process group, in MiB. */
export async function memoryOfGroups(groups: readonly number[]): Promise<Map<number, number>> {
  const used = new Map(groups.map((group) => [group, 0]));
  const add = (group: number, kib: number): void => void used.set(group, used.get(group)! + kib / 1_024);
  const members = (await recentProcesses(groups)).filter(({ group }) => used.has(group));
  await Promise.all(members.map(async ({ group, memoryKiB }) => add(group, await memoryKiB())));
  return used;
}
