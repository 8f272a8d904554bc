import { ApplicationFailure, sleep } from '@temporalio/workflow';
import { FIXABLE } from '../../services/backup/contract.ts';
import { rootCauseOf } from '../root-cause.ts';

const [FIRST_MS, LONGEST_MS] = [1_000, 30_000];
/** The backup fails after waiting this long, and the next backup reuses its chunks. Shorter than the hold on chunk deletions (HOLD_MS). */
const WAIT_MS_MAX = 45 * 60_000;

/** Retries a backup step whose failure an operator can fix, such as a full disk. `onWaiting` gets each reason, and '' when a retry succeeds. */
export async function retryUntilFixed<T>(step: () => Promise<T>, onWaiting: (reason: string) => void): Promise<T> {
  let sinceMs: number | undefined;
  for (let waitMs = FIRST_MS; ; waitMs = Math.min(2 * waitMs, LONGEST_MS)) {
    try {
      const result = await step();
      if (sinceMs !== undefined) onWaiting('');
      return result;
    } catch (error) {
      const root = rootCauseOf(error);
      sinceMs ??= Date.now();
      const isFixable = root instanceof ApplicationFailure && root.type === FIXABLE && Date.now() - sinceMs < WAIT_MS_MAX;
      if (!isFixable) throw error;
      onWaiting(root.message);
      await sleep(waitMs, { summary: 'wait before trying again' });
    }
  }
}
