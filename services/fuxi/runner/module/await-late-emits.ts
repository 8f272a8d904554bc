/**
 * A user's JavaScript module writes its output by calling `emit`, and can return before its work is done, as with `rows.forEach(async …)`. Its
 * attempt must not succeed without those late records. So the runner waits while the module has pending work and the garbage collector cannot free
 * `emit`. The second condition avoids waiting for modules that only keep a connection pool or a timer between attempts.
 */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { FuxiError } from '../../contract.ts';
import { collectGarbage } from '../../functions/javascript/observe.mjs';
import { assertNoLateEmit, revokeEmit } from './emit.ts';
import { longestTimerMs, pendingWork } from './module-work.ts';

const WAIT_MS_MAX = 60_000;
/** Cap on the extra wait for pending timers. A timeout left over from `Promise.race` is awaited too, as Node itself would do. */
const TIMER_MS_MAX = 15 * 60_000;
/** Each check runs a full garbage collection, so the pauses double. */
const PAUSE_MS_MIN = 20;
const PAUSE_MS_MAX = 1_000;

/**
 * Call when the module's last function has returned. Revokes `emit`, and keeps only a weak reference (`lease`), which stays alive as long as any code
 * can still call it. Errors: ProgramFailed, those of `assertNoLateEmit`.
 */
export async function awaitLateEmits(waitMsMax = WAIT_MS_MAX): Promise<void> {
  const lease = revokeEmit();
  const waitMs = waitMsMax + Math.min(longestTimerMs(), TIMER_MS_MAX);
  const deadlineMs = performance.now() + waitMs;
  await nextTurn();
  for (let pauseMs = PAUSE_MS_MIN; ; pauseMs = Math.min(PAUSE_MS_MAX, 2 * pauseMs)) {
    assertNoLateEmit();
    // Read the clock before the garbage collection, which could delay overdue timers past the deadline.
    const isLate = performance.now() > deadlineMs;
    const pending = pendingWork();
    if (pending.length === 0) return;
    await nextTurn(); // A weak reference that was just read keeps its resource alive until then.
    if (!isReachable(lease)) return assertNoLateEmit();
    if (isLate)
      throw new FuxiError(
        'ProgramFailed',
        `the module has returned, but ${Math.round(waitMs / 1_000)} s later it still has work that can call emit (${pending.join(', ')}); await that work, and close connections and timers in "finish"`,
      );
    await sleep(pauseMs);
  }
}

function isReachable(reference: WeakRef<object>): boolean {
  collectGarbage();
  return reference.deref() !== undefined;
}
