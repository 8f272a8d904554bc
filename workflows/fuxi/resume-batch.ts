import { ActivityFailure, ApplicationFailure, CancellationScope, TimeoutFailure } from '@temporalio/workflow';
import type { BatchResult } from '../../services/fuxi/batch-contract.ts';

const causeOf = (error: unknown): unknown => (error instanceof ActivityFailure ? error.cause : error);

function lacksHeartbeats(error: unknown): boolean {
  const cause = causeOf(error);
  return cause instanceof TimeoutFailure && cause.timeoutType === 'HEARTBEAT';
}

/** Heartbeats also stop while Temporal itself is away, so the batch may still run (activities/fuxi/run/kept-batches.ts). If not, `failure` stands. */
export async function resumeAfter(failure: unknown, resume: () => Promise<BatchResult>): Promise<BatchResult> {
  let last = failure;
  while (lacksHeartbeats(last) && !CancellationScope.current().consideredCancelled) {
    try {
      return await resume();
    } catch (error) {
      last = error;
    }
  }
  const cause = causeOf(last);
  throw cause instanceof ApplicationFailure && cause.type === 'AttemptFailed' ? last : failure;
}
