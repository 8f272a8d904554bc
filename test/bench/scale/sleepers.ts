import { ok } from 'node:assert';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { openCluster, processesOf } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import type { BenchOptions, Row } from '../main.ts';
import { figuresOf, msByPart } from '../parts-of-cluster.ts';

const PROGRAMS = 120;
/** A new Node.js process collects its garbage once it has been idle for 8 s. */
const SETTLE_MS = 15_000;

/** What the whole cluster spends while its programs only sleep. */
export async function sleepers({ rounds, quick }: Required<BenchOptions>): Promise<Row[]> {
  const test = await openCluster({ nodes: 3, cpuPerNode: PROGRAMS / 3, memoryMiBPerNode: 16_384 });
  const [started, windowMs, rows] = [join(test.dir, 'started'), quick ? 10_000 : 60_000, [] as Row[]];
  const attempts = async (): Promise<number> => (await readFile(started)).length;
  try {
    for (let round = 1; round <= rounds; round++) {
      await writeFile(started, '');
      const handle = await test.submit({
        name: 'sleep',
        tasks: { sleep: { run: { command: ['sh', '-c', `echo >>${started}; exec sleep 600`] }, instances: PROGRAMS } },
      });
      await eventually(async () => ok((await attempts()) >= PROGRAMS), 600_000, 500);
      await delay(SETTLE_MS);
      const parts = await msByPart(test, windowMs, () => delay(windowMs));
      const cancelledMs = performance.now();
      await handle.cancel();
      // Only a parent is told when a process ends. A fixed interval keeps the measurement precise.
      while ((await processesOf(handle.workflowId)).length > 0) await delay(100);
      rows.push({
        what: `${PROGRAMS} sleeping programs, round ${round}`,
        figures: {
          attempts: await attempts(),
          'seconds to cancel them': (performance.now() - cancelledMs) / 1_000,
          ...figuresOf('cores', parts),
        },
      });
      await handle.result().catch(() => {});
    }
    return rows;
  } finally {
    await test.stop();
  }
}
