import { runningProcesses } from '../../base/running-processes.ts';

/** Memory use of each process group, in MiB. */
export async function memoryOfGroups(groups: readonly number[]): Promise<Map<number, number>> {
  const used = new Map(groups.map((group) => [group, 0]));
  if (groups.length === 0) return used;
  const add = (group: number, kib: number): void => void used.set(group, used.get(group)! + kib / 1_024);
  const members = (await runningProcesses()).filter(({ group }) => used.has(group));
  await Promise.all(members.map(async ({ group, memoryKiB }) => add(group, await memoryKiB())));
  return used;
}
