import { Context } from '@temporalio/activity';
import { ApplicationFailure } from '@temporalio/common';
import { hasCode } from '../services/base/errors.ts';
import type { WorkStep } from '../services/base/stepped-state.ts';
import { withHeartbeats } from './heartbeats.ts';

/** Duration of one piece of a step. Cancellation is checked between pieces. */
const PIECE_MS = 1_000;
/** Added to the timeout of a piece, because a single large object can take far longer than `PIECE_MS`. */
const OVERRUN_MS_MAX = 20 * 3_600_000;

/**
 * Runs one step of long work as a series of short calls to a service. If the activity is cancelled, it stops after the current call and returns the
 * progress so far.
 * @param finalCodes error codes that fail the work without a retry
 */
export async function stepInPieces<Request extends { cursor?: string | undefined; stepMs: number }>(
  request: Request,
  step: (piece: Request, options: { timeoutMs: number }) => Promise<WorkStep>,
  finalCodes: readonly string[],
): Promise<WorkStep> {
  const { cancellationSignal } = Context.current();
  const untilMs = performance.now() + request.stepMs;
  let done: WorkStep | undefined;
  const doPiece = async (): Promise<WorkStep> => {
    const piece = { ...request, cursor: done ? done.cursor : request.cursor, stepMs: Math.min(request.stepMs, PIECE_MS) };
    const { objects, bytes, ...rest } = await step(piece, { timeoutMs: PIECE_MS + OVERRUN_MS_MAX });
    return { objects: objects + (done?.objects ?? 0), bytes: bytes + (done?.bytes ?? 0), ...rest };
  };
  return await withHeartbeats(async () => {
    try {
      do done = await doPiece();
      while (!done.done && done.obstacle === undefined && !cancellationSignal.aborted && performance.now() < untilMs);
      return done;
    } catch (error) {
      // Report the progress made so far. The next step will hit the same error.
      if (done) return done;
      if (!hasCode(error, ...finalCodes)) throw error;
      throw ApplicationFailure.create({ nonRetryable: true, type: error.code, message: error.reason });
    }
  });
}
