/** Lists and deletes a host's copies of Feitian. */
import { readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { releaseIdSchema } from '../../../services/hosts/upgrade-contract.ts';
import type { ClusterLayout } from '../../directory/layout.ts';
import { copyOf, versionsOf } from '../programs.ts';

type Layout = Pick<ClusterLayout, 'dir'>;

/** An incomplete copy that is younger may still be growing. */
const ABANDONED_MS = 3_600_000;

const isComplete = (name: string): boolean => releaseIdSchema.safeParse(name).success;

export const listCopies = async (layout: Layout): Promise<string[]> => (await readdir(versionsOf(layout))).filter(isComplete);

/** Keeps the copies that processes use: the agent's parent and the keepers of databases run on through upgrades. */
export async function pruneCopies(layout: Layout, keep: readonly string[]): Promise<void> {
  const unused = new Set((await readdir(versionsOf(layout))).filter((name) => !keep.includes(name)));
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    const commandLine = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
    for (const name of unused) if (commandLine.includes(`/versions/${name}/`)) unused.delete(name);
  }
  for (const name of unused) {
    const path = copyOf(layout, name);
    if (!isComplete(name) && Date.now() - (await stat(path)).mtimeMs < ABANDONED_MS) continue;
    // A half-deleted copy must not look complete.
    const deleted = `${path}.${Date.now()}.deleted`;
    await rename(path, deleted);
    await rm(deleted, { recursive: true, force: true });
  }
}
