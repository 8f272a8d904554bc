import { ApplicationFailure, isCancellation } from '@temporalio/workflow';

/** The root cause of a failure, which tells a person what to do. Temporal wraps it once for each activity and child workflow. */
export function rootCauseOf(error: unknown): Error {
  let root = error as Error;
  while (root.cause instanceof Error && !(root instanceof ApplicationFailure)) root = root.cause;
  return root;
}

/** Unwraps an error to its root cause, as a non-retryable workflow failure. Cancellations are returned unchanged. */
export function rootFailureOf(
  error: unknown,
  { defaultType = 'WorkFailed', prefix = '', cause = undefined as Error | undefined } = {},
): unknown {
  const root = rootCauseOf(error);
  if (isCancellation(error) || !(root instanceof ApplicationFailure)) return error;
  const { message, type, details } = root;
  return ApplicationFailure.create({
    nonRetryable: true,
    type: type ?? defaultType,
    message: prefix + message,
    details: details ?? [],
    cause,
  });
}
