import { ok } from 'node:assert';
import { setTimeout as delay } from 'node:timers/promises';
import { openCluster, processesOf, progressOf } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import type { BenchOptions, Row } from '../main.ts';
import { figuresOf, msByPart } from '../parts-of-cluster.ts';

const PROGRAMS = 120;
/** A new Node.js process collects its garbage in its first idle half minute. */
const SETTLE_MS = 30_000;

/** What the whole cluster spends while its programs only sleep. As root, they run in the sandbox, whose limits Tubo watches. */
export async function sleepers({ rounds, quick }: Required<BenchOptions>): Promise<Row[]> {
  const test = await openCluster({ nodes: 3, cpuPerNode: PROGRAMS / 3, memoryMiBPerNode: 16_384, fence: process.getuid?.() === 0 });
  const [windowMs, rows] = [quick ? 10_000 : 60_000, [] as Row[]];
  try {
    for (let round = 1; round <= rounds; round++) {
      const handle = await test.submit({
        name: 'sleep',
        tasks: { sleep: { run: { command: ['sleep', '600'] }, instances: PROGRAMS } },
      });
      await eventually(async () => ok((await processesOf(handle.workflowId)).length >= PROGRAMS), 600_000, 500);
      await delay(SETTLE_MS);
      const parts = await msByPart(test, windowMs, () => delay(windowMs));
      const { running, failedAttempts } = (await progressOf(handle)).tasks.sleep!;
      const cancelledMs = performance.now();
      await handle.cancel();
      // Only a parent is told when a process ends. A fixed interval keeps the measurement precise.
      while ((await processesOf(handle.workflowId)).length > 0) await delay(100);
      rows.push({
        what: `${PROGRAMS} sleeping programs, round ${round}`,
        figures: {
          attempts: running + failedAttempts,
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
