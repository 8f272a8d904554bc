import { type ConnectionOptions, defaultGrpcRetryOptions, isRetryableError, makeGrpcRetryInterceptor } from '@temporalio/client';

type Interceptor = NonNullable<ConnectionOptions['interceptors']>[number];

/** Longer than a failover of Postgres and Temporal together. The SDK's own retries end after about 20 s. */
const RETRY_MS = 90_000;
/** gRPC's status codes that a lost connection or a server without its database can cause too. */
const [CANCELLED, DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED] = [1, 4, 8];

/** Repeats a call to Temporal through a failover. Temporal recognizes a repeated change by its request id. */
export const retryFailover: Interceptor = (options, nextCall) => {
  const { delayFunction, retryableDecider } = defaultGrpcRetryOptions();
  const deadlineMs = Number(options.deadline ?? Number.POSITIVE_INFINITY);
  let untilMs: number | undefined;
  let attempt: ReturnType<typeof nextCall>;
  let cancel: (() => void) | undefined;
  const retry = makeGrpcRetryInterceptor({
    delayFunction: (count, status) => Math.min(2_000, delayFunction(count, status)),
    retryableDecider(count, status) {
      untilMs ??= Math.min(deadlineMs, Date.now() + RETRY_MS);
      if (cancel || Date.now() >= untilMs) return false;
      if (status.code === RESOURCE_EXHAUSTED) return retryableDecider(count, status);
      return isRetryableError(status) || status.code === CANCELLED || status.code === DEADLINE_EXCEEDED;
    },
  });
  const call = retry(options, (each) => {
    if (cancel) queueMicrotask(cancel);
    return (attempt = nextCall(each));
  });
  // The SDK's interceptor would cancel only the first attempt.
  call.cancelWithStatus = (code, details) => {
    cancel = () => attempt.cancelWithStatus(code, details);
    cancel();
  };
  return call;
};
