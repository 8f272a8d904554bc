import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { ShuffleSource } from '../contract.ts';
import { workBytes } from '../core/plan/capacity.ts';
import { findPartitions } from '../runner/input/find-run.ts';
import { listSources, withFile } from '../runner/input/input-shuffle.ts';

const FILES_AT_ONCE = 16;

/** The size of each partition that each instance of a stage has written. It reads only the indexes of the shuffle files. */
export async function readSentBytes(pangu: PanguClient, source: ShuffleSource, partitions: number): Promise<Float32Array[]> {
  const [all, sent] = [[...Array(partitions).keys()], [] as Float32Array[]];
  await inParallelUntilFailure(listSources(source, 0), FILES_AT_ONCE, async ({ instance, path }) => {
    const runs = await withFile(pangu, path, (file) => findPartitions(pangu, file, all));
    sent[instance] = Float32Array.from(runs, ({ length, records }) => workBytes(length, records));
  });
  return sent;
}
