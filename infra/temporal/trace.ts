import type { Context } from '@temporalio/activity';
import { defaultPayloadConverter } from '@temporalio/common';
import type { ActivityInterceptors } from '@temporalio/worker';
import { withTrace } from '../../services/base/trace.ts';

/** An activity interceptor for distributed tracing: each activity, with its Kuafu calls, joins the trace of its workflow. */
export function traceActivities(_context: Context): ActivityInterceptors {
  return {
    inbound: {
      async execute(input, next) {
        const { traceparent } = input.headers;
        const sent = traceparent === undefined ? undefined : defaultPayloadConverter.fromPayload<unknown>(traceparent);
        return await withTrace(typeof sent === 'string' ? sent : undefined, () => next(input));
      },
    },
  };
}
