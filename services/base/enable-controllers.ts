/** Enables cgroup v2 controllers for child cgroups. A non-root cgroup can either do that or contain processes, but not both. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

export const CONTROLLERS = ['cpu', 'memory', 'pids'];
/** Name of the child cgroup that receives the processes of its parent. */
export const LEAF_GROUP = 'rest';
/** Maximum number of attempts, because a process may fork while the processes are being moved. */
const ROUNDS_MAX = 5;

/** Enables CONTROLLERS for the children of a cgroup. If the cgroup has processes of its own, they are moved to LEAF_GROUP. */
export async function enableControllers(directory: string): Promise<void> {
  for (let round = 1; ; round++) {
    try {
      return await writeFile(join(directory, 'cgroup.subtree_control'), CONTROLLERS.map((name) => `+${name}`).join(' '));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EBUSY' || round === ROUNDS_MAX) throw error;
    }
    const leaf = join(directory, LEAF_GROUP);
    await mkdir(leaf, { recursive: true });
    const pids = (await readFile(join(directory, 'cgroup.procs'), 'utf8')).split('\n').filter(Boolean);
    for (const pid of pids) await writeFile(join(leaf, 'cgroup.procs'), pid).catch(() => {}); // the process may have exited
  }
}
