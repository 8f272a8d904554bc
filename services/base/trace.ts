import { AsyncLocalStorage } from 'node:async_hooks';
import { traceIdOf } from './traceparent.ts';

/**
 * The trace that the running code belongs to. Kuafu adds it to outgoing calls automatically. It is only set in processes that run activities or attempts,
 * because in Node 20, AsyncLocalStorage makes every promise slower. Servers get the trace as `context.trace` and pass it on explicitly.
 */
const traces = new AsyncLocalStorage<string>();
let processTrace: string | undefined;

export function currentTrace(): string | undefined {
  return traces.getStore() ?? processTrace;
}

export function withTrace<T>(traceparent: string | undefined, work: () => T): T {
  return traceIdOf(traceparent) === undefined ? work() : traces.run(traceparent!, work);
}

/** Sets the trace for a whole process that does only one thing, such as an attempt of a job. The value comes from the variable TRACEPARENT. */
export function setProcessTrace(traceparent: string | undefined): void {
  processTrace = traceIdOf(traceparent) === undefined ? undefined : traceparent;
}
