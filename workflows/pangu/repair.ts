/**
 * Creates missing replicas, starting with the chunks that have the fewest. It is started by hand, or automatically when a node has failed and many
 * replicas are missing. While it runs or is paused, the masters' own control loop copies nothing. The work is done in steps, activities of about
 * `stepMs` each. Between steps, the workflow may pause, or continue as new (`maybeContinue`).
 */
import { CancellationScope, sleep, workflowInfo } from '@temporalio/workflow';
import type { WorkResult } from '../../services/pangu/work-contract.ts';
import { shortActivities, stepActivities, WorkRun } from './work-run.ts';

/** The masters leave repairs to this workflow while it holds a lease (claim). In a pause, that lasts this long and is renewed every half hour. */
const PAUSE_CLAIM_MS = 3_600_000;
/** The repair ends as incomplete after this many steps in a row without progress, IDLE_MS apart. A server that restarts is back by then. */
const IDLE_MAX = 6;
const IDLE_MS = 5_000;

export async function panguRepair(document: unknown): Promise<WorkResult> {
  const run = new WorkRun('repair', document);
  const { workflowId: holder } = workflowInfo();
  const claim = (forMs: number, summary: string): Promise<void> =>
    shortActivities.claimRepair.executeWithOptions({ summary }, [{ holder, forMs }]);

  const body = async (): Promise<'done' | 'incomplete'> => {
    for (let idle = 0, count = 1; ; count++) {
      await run.long.holdWhilePaused(() => claim(PAUSE_CLAIM_MS, 'paused: keep the control loop from copying'));
      const { done, replicas } = await run.step('all', (stepMs) => {
        const { rate: bytesPerSecond } = run.state;
        return stepActivities.repairStep.executeWithOptions({ summary: `copy missing replicas, step ${count}` }, [
          { stepMs, holder, bytesPerSecond },
        ]);
      });
      if (done) return 'done';
      idle = replicas > 0 || run.state.paused ? 0 : idle + 1;
      if (idle === IDLE_MAX) return 'incomplete';
      if (idle > 0) await sleep(IDLE_MS, { summary: 'wait until more replicas can be copied' });
      await run.maybeContinue(panguRepair);
    }
  };
  const release = (): Promise<void> => CancellationScope.nonCancellable(() => claim(0, 'let the control loop copy again'));
  return run.main(body, { release });
}
