import { Context } from '@temporalio/activity';
import { ApplicationFailure } from '@temporalio/common';
import { hasCode } from '../services/base/errors.ts';
import type { WorkStep } from '../services/base/stepped-state.ts';
import { withHeartbeats } from './heartbeats.ts';

/** Duration of one call to the service. Cancellation is checked between calls. */
const CALL_MS = 1_000;
/** Added to the timeout of each call, because processing a single large object can take far longer than `CALL_MS`. */
const OVERRUN_MS_MAX = 20 * 3_600_000;

/**
 * The activity side of workflows/run-steps.ts: runs one step of long work, such as emptying a bucket, as a series of short calls to a service. Stops
 * early, with the progress so far, on cancellation or if the service reports why it can't go on (`obstacle`). Errors with one of `finalCodes` fail
 * the work without a retry.
 */
export async function stepInShortCalls<Request extends { cursor?: string | undefined; stepMs: number }>(
  request: Request,
  step: (shortRequest: Request, options: { timeoutMs: number }) => Promise<WorkStep>,
  finalCodes: readonly string[],
): Promise<WorkStep> {
  const { cancellationSignal } = Context.current();
  const untilMs = performance.now() + request.stepMs;
  let progress: WorkStep | undefined;
  const callOnce = async (): Promise<WorkStep> => {
    const shortRequest = { ...request, cursor: progress ? progress.cursor : request.cursor, stepMs: Math.min(request.stepMs, CALL_MS) };
    const { objects, bytes, ...rest } = await step(shortRequest, { timeoutMs: CALL_MS + OVERRUN_MS_MAX });
    return { objects: objects + (progress?.objects ?? 0), bytes: bytes + (progress?.bytes ?? 0), ...rest };
  };
  return await withHeartbeats(async () => {
    try {
      do progress = await callOnce();
      while (!progress.done && progress.obstacle === undefined && !cancellationSignal.aborted && performance.now() < untilMs);
      return progress;
    } catch (error) {
      // Report the progress made so far. The next step will hit the same error.
      if (progress) return progress;
      if (!hasCode(error, ...finalCodes)) throw error;
      throw ApplicationFailure.create({ nonRetryable: true, type: error.code, message: error.reason });
    }
  });
}
