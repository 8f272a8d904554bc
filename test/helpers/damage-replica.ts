import { randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { CHUNK_BYTES_DEFAULT } from '../../services/pangu/contract.ts';
import { dataOffset } from '../../services/pangu/core/chunk-format.ts';
import type { PanguCluster } from './pangu-cluster.ts';

/** Silently overwrites some bytes of a chunk on one node's disk, as a bad disk does. */
export async function damageReplica(cluster: PanguCluster, node: string, chunk: string, offset: number): Promise<void> {
  const path = (await cluster.chunkFile(node, chunk))!;
  const file = await open(path, constants.O_RDWR);
  await file.write(randomBytes(64), 0, 64, dataOffset(CHUNK_BYTES_DEFAULT) + offset);
  await file.close();
}
