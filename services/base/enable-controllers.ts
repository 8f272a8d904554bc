/** In cgroup v2, a group other than the system's root has either processes or controllers for its children. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

export const CONTROLLERS = ['cpu', 'memory', 'pids'];
/** The child that takes the processes of a group. */
export const LEAF_GROUP = 'rest';
/** A process may start another one while the others are moved. */
const ROUNDS_MAX = 5;

/** Gives CONTROLLERS to the children of a group. Its own processes move to LEAF_GROUP if they are in the way. */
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
    for (const pid of pids) await writeFile(join(leaf, 'cgroup.procs'), pid).catch(() => {}); // it may have ended
  }
}
