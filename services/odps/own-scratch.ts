import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { processStartTime } from '../base/process.ts';

/**
 * Returns this process's scratch directory: during an upgrade two processes share the data directory, and each removes its own when it stops. Also
 * removes the scratch directories of killed processes, and `scratch`, which earlier versions used.
 */
export async function ownScratch(dataDir: string): Promise<string> {
  await mkdir(dataDir, { recursive: true });
  for (const name of await readdir(dataDir)) {
    const [, pid] = /^scratch-(\d+)$/.exec(name) ?? [];
    const isLeftover = pid === undefined ? name === 'scratch' : (await processStartTime(Number(pid))) === undefined;
    if (isLeftover) await rm(join(dataDir, name), { recursive: true, force: true });
  }
  return join(dataDir, `scratch-${process.pid}`);
}
