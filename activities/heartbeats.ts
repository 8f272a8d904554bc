import { CancelledFailure, Context } from '@temporalio/activity';

/** Interval between heartbeats, well below the heartbeat timeouts of the activities that use `withHeartbeats`. */
const HEARTBEAT_MS = 2_000;

/** Sends a heartbeat of the current activity. A local activity has none, and Temporal's worker would log a warning for each. */
export function heartbeat(details?: unknown, context = Context.current()): void {
  if (!context.info.isLocal) context.heartbeat(details);
}

export interface Heartbeater {
  /** Sends a heartbeat with these details, and keeps them for the following heartbeats. */
  report(details: unknown): void;
  /** Throws if the activity was cancelled. */
  check(): void;
  sleep(ms: number): Promise<void>;
}

/** Runs `work` inside a Temporal activity and sends heartbeats meanwhile, however long a single step of it takes. */
export async function withHeartbeats<T>(work: (beat: Heartbeater) => Promise<T>): Promise<T> {
  const context = Context.current();
  let details: unknown = {};
  const timer = setInterval(() => heartbeat(details, context), HEARTBEAT_MS);
  const check = (): void => {
    const { aborted, reason } = context.cancellationSignal;
    if (aborted) throw reason instanceof CancelledFailure ? reason : new CancelledFailure('cancelled');
  };
  try {
    return await work({
      report(newDetails) {
        details = newDetails;
        heartbeat(details, context);
      },
      check,
      sleep: (ms) => context.sleep(ms),
    });
  } finally {
    clearInterval(timer);
  }
}
