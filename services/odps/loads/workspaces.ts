/** The DuckDBs and local directories of a worker's loads. */

import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { onDemand } from '../../base/on-demand.ts';
import { Slots } from '../../base/slots.ts';
import { openDatabase } from '../../datasets/client.ts';
import { interruptOn } from '../interrupt-on.ts';
import { ownScratch } from '../own-scratch.ts';
import type { Workspace } from './plan-load.ts';

/** Together these bound the memory that loads take in a worker. Further loads wait. */
const LOADS_AT_ONCE = 2;
const MEMORY_MIB = 1_024;
const THREADS = 2;

type Work<T> = (workspace: Workspace) => Promise<T>;

interface Workspaces {
  /** For work on types and footers. It shares one DuckDB, because opening one takes longer than that work. */
  withPlanner<T>(work: Work<T>): Promise<T>;
  /** For work on rows. It gets a DuckDB of its own, which the signal interrupts. */
  withWriter<T>(signal: AbortSignal, work: Work<T>): Promise<T>;
}

export function createWorkspaces(dataDir: string): Workspaces {
  const slots = new Slots(LOADS_AT_ONCE);
  const scratch = onDemand(() => emptyScratch(dataDir));
  const open = (directory: string, threads: number): ReturnType<typeof openDatabase> =>
    openDatabase({ threads, memoryMiB: MEMORY_MIB, directories: [directory], spillDirectory: join(directory, 'spills') });
  // The shared DuckDB can't reach the rows of the writers.
  const planner = onDemand(async () => {
    const parent = await mkdtemp(join(await scratch.get(), 'plans-'));
    return { parent, database: await open(parent, 1) };
  });

  async function inDirectory<T>(parent: string, work: (directory: string) => Promise<T>): Promise<T> {
    const directory = await mkdtemp(join(parent, 'load-'));
    return work(directory).finally(() => rm(directory, { recursive: true, force: true }));
  }

  return {
    async withPlanner(work) {
      const { parent, database } = await planner.get();
      const connection = await database.connect();
      return inDirectory(parent, (directory) => work({ connection, directory })).finally(() => connection.closeSync());
    },
    async withWriter(signal, work) {
      const parent = await scratch.get();
      await slots.take(1, signal);
      return inDirectory(parent, async (directory) => {
        const { connection, close } = await open(directory, THREADS);
        return work({ connection, directory }).finally(interruptOn(signal, connection)).finally(close);
      }).finally(() => slots.release(1));
    },
  };
}

/** A killed process may have had the same process id, as in a container, and have left files. */
async function emptyScratch(dataDir: string): Promise<string> {
  const scratch = await ownScratch(dataDir);
  await rm(scratch, { recursive: true, force: true });
  await mkdir(scratch, { mode: 0o700 });
  return scratch;
}
