/**
 * Gives every workflow run a trace (services/base/traceparent.ts): the one in the header `traceparent`, or in `_tracer-data`, which the SDKs'
 * interceptors for OpenTelemetry send, or a new one. Activities and child workflows get spans of that trace.
 * These interceptors add no commands to the history, so histories replay with and without them.
 */
import {
  defaultPayloadConverter,
  type WorkflowInboundCallsInterceptor,
  type WorkflowInterceptors,
  type WorkflowInterceptorsFactory,
  type WorkflowOutboundCallsInterceptor,
  workflowInfo,
} from '@temporalio/workflow';
import { tryOr } from '../services/base/errors.ts';
import { childTrace, traceIdOf, traceOfRun } from '../services/base/traceparent.ts';
import { passStamp } from './rights/pass-stamp.ts';

type Headers = Record<string, ReturnType<typeof defaultPayloadConverter.toPayload>>;

class Inbound implements WorkflowInboundCallsInterceptor {
  readonly #trace: { current: string | undefined };

  constructor(trace: { current: string | undefined }) {
    this.#trace = trace;
  }

  async execute(...[input, next]: Parameters<NonNullable<WorkflowInboundCallsInterceptor['execute']>>): Promise<unknown> {
    const read = (name: string): unknown =>
      tryOr(() => input.headers[name] && defaultPayloadConverter.fromPayload(input.headers[name]), undefined);
    const sent: unknown = read('traceparent') ?? Object(read('_tracer-data')).traceparent;
    if (typeof sent === 'string' && traceIdOf(sent) !== undefined) this.#trace.current = sent;
    return await next(input);
  }
}

class Outbound implements WorkflowOutboundCallsInterceptor {
  readonly #trace: { current: string | undefined };

  constructor(trace: { current: string | undefined }) {
    this.#trace = trace;
  }

  async scheduleActivity(
    ...[input, next]: Parameters<NonNullable<WorkflowOutboundCallsInterceptor['scheduleActivity']>>
  ): Promise<unknown> {
    return await next({ ...input, headers: this.#withSpan(input.headers, `activity ${input.seq}`) });
  }

  async scheduleLocalActivity(
    ...[input, next]: Parameters<NonNullable<WorkflowOutboundCallsInterceptor['scheduleLocalActivity']>>
  ): Promise<unknown> {
    return await next({ ...input, headers: this.#withSpan(input.headers, `activity ${input.seq}`) });
  }

  async startChildWorkflowExecution(
    ...[input, next]: Parameters<NonNullable<WorkflowOutboundCallsInterceptor['startChildWorkflowExecution']>>
  ) {
    return await next({ ...input, headers: this.#withSpan(input.headers, `child ${input.seq}`) });
  }

  async continueAsNew(...[input, next]: Parameters<NonNullable<WorkflowOutboundCallsInterceptor['continueAsNew']>>) {
    return await next({ ...input, headers: this.#withSpan(input.headers, 'next run') });
  }

  #withSpan(headers: Headers, part: string): Headers {
    const { current } = this.#trace;
    return current === undefined ? headers : { ...headers, traceparent: defaultPayloadConverter.toPayload(childTrace(current, part)) };
  }
}

export const interceptors: WorkflowInterceptorsFactory = (): WorkflowInterceptors => {
  const trace = { current: traceOfRun(workflowInfo().runId) };
  const { inbound, outbound } = passStamp();
  return { inbound: [new Inbound(trace), ...inbound], outbound: [new Outbound(trace), ...outbound] };
};
