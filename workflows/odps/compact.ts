import { continueAsNew, proxyActivities, setCurrentDetails, sleep } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';

const { compactTable } = proxyActivities<Activities>({
  startToCloseTimeout: '30 minutes',
  heartbeatTimeout: '30 seconds',
  retry: { maximumInterval: '10 minutes' },
});

/** A client inserts some dozen single rows in this time. */
const PAUSE_MS = 1_000;
/** The pause doubles after each idle round. Ending only then keeps a steady writer from filling the list of workflows. */
const PAUSE_MS_MAX = 16_000;
const ROUNDS_MAX = 300;

/** Merges the small files of a SQL table for as long as new ones come. The role `odps` starts it. */
export async function odpsCompact({ table, files = 0 }: { table: string; files?: number }): Promise<{ files: number }> {
  let pauseMs = PAUSE_MS;
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const merged = await compactTable.executeWithOptions({ summary: 'merge small files' }, [{ table }]);
    files += merged.files;
    setCurrentDetails(`${files} files merged`);
    pauseMs = merged.files > 0 ? PAUSE_MS : 2 * pauseMs;
    if (pauseMs > PAUSE_MS_MAX) return { files };
    await sleep(pauseMs, { summary: 'wait before the next merge' });
  }
  return continueAsNew<typeof odpsCompact>({ table, files });
}
