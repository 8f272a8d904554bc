import { inParallel } from '../../services/base/in-parallel.ts';
import type { RepairStep } from '../../services/dayu/nodes-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { MOVE_TIMEOUT_MS } from '../pangu/run-step.ts';
import type { NodeServices } from './node-services.ts';

const COPIES_AT_ONCE = 4;
const PAGE = 200;

/**
 * Re-replicates under-replicated Pangu chunks for `stepMs`. Returns how many replicas it `made`, and how many chunks are `left` to repair. A chunk
 * for which the master answers `gone` needs no copy any more.
 */
export function createMendReplicas({ panguMaster }: Pick<NodeServices, 'panguMaster'>) {
  return async function mendReplicas({ stepMs }: { stepMs: number }): Promise<RepairStep> {
    const untilMs = Date.now() + stepMs;
    const inTime = (): boolean => Date.now() < untilMs;
    const step: RepairStep = { made: 0, left: 0, reason: '' };
    return withHeartbeats(async ({ report: reportProgress, check }) => {
      for (let after: string | undefined, more = true; more; ) {
        const page = await panguMaster.underReplicated({ limit: PAGE, ...(after === undefined ? {} : { after }) });
        let done = 0;
        await inParallel(
          page.chunks,
          COPIES_AT_ONCE,
          async (chunk) => {
            check();
            const { outcome, reason } = await panguMaster.replicate({ chunk }, { timeoutMs: MOVE_TIMEOUT_MS });
            if (outcome === 'done' || outcome === 'gone') done++;
            else step.reason = reason ?? '';
            if (outcome === 'done') step.made++;
            reportProgress(step);
          },
          inTime,
        );
        step.left += page.chunks.length - done;
        more = page.more;
        after = page.chunks.at(-1);
      }
      return step;
    });
  };
}
