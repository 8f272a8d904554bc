import { join } from 'node:path';
import type { Logger } from '../../../base/log.ts';
import { ChunkStore } from '../chunk-store.ts';
import type { DiskConfig } from '../disks/find-disks.ts';
import { RandomStore } from '../random/random-store.ts';

/** The stores in a chunk server's directory: `chunks` for ordinary files and logs, `random` for random-access files. */
export interface NodeStores {
  readonly chunks: ChunkStore;
  readonly random: RandomStore;
}

export async function openNodeStores(options: DiskConfig & { log: Logger }): Promise<NodeStores> {
  const { dataDir, log } = options;
  return { chunks: await ChunkStore.open(options), random: await RandomStore.open(join(dataDir, 'random'), { log }) };
}

export async function closeNodeStores({ chunks, random }: NodeStores): Promise<void> {
  await chunks.close();
  await random.close();
}
