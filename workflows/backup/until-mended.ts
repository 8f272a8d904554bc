import { ApplicationFailure, sleep } from '@temporalio/workflow';
import { MENDABLE } from '../../services/backup/contract.ts';
import { rootOf } from '../root-of.ts';

const [FIRST_MS, LONGEST_MS] = [1_000, 30_000];
/** Shorter than the hold on chunk deletions (HOLD_MS). After this time the backup fails, and the next one reuses its chunks. */
const WAIT_MS_MAX = 45 * 60_000;

/** Retries a step whose failure an operator can fix, such as a full disk. `onWaiting` gets each reason, and '' once the step succeeds. */
export async function untilMended<T>(step: () => Promise<T>, tell: (reason: string) => void): Promise<T> {
  let sinceMs: number | undefined;
  for (let waitMs = FIRST_MS; ; waitMs = Math.min(2 * waitMs, LONGEST_MS)) {
    try {
      const result = await step();
      if (sinceMs !== undefined) tell('');
      return result;
    } catch (error) {
      const root = rootOf(error);
      sinceMs ??= Date.now();
      const isMendable = root instanceof ApplicationFailure && root.type === MENDABLE && Date.now() - sinceMs < WAIT_MS_MAX;
      if (!isMendable) throw error;
      tell(root.message);
      await sleep(waitMs);
    }
  }
}
