/** Interceptors that pass a workflow's stamp on. They add no commands to the history, so histories replay with and without them. */
import { defaultPayloadConverter, type Headers, type WorkflowInterceptors, workflowInfo } from '@temporalio/workflow';
import { SEARCH_ATTRIBUTE_KEYS } from '../fuxi/search-attributes.ts';
import { getsStamp, STAMP_HEADER, type Stamp } from './stamp.ts';

/** These types write the documents of the jobs that they start. */
const COMPOSING_TYPES = ['acePush', 'aceCron', 'fuxiDiff', 'odpsQuery'];

export function passStamp(): Required<Pick<WorkflowInterceptors, 'inbound' | 'outbound'>> {
  let stamp: Stamp | undefined;
  const stamped = <Input extends { headers: Headers }>(input: Input, more?: Partial<Stamp>): Input =>
    stamp ? { ...input, headers: { ...input.headers, [STAMP_HEADER]: defaultPayloadConverter.toPayload({ ...stamp, ...more }) } } : input;
  const forActivity = <Input extends { headers: Headers; activityType: string }>(input: Input): Input =>
    getsStamp(input.activityType) ? stamped(input) : input;
  return {
    inbound: [
      {
        execute(input, next) {
          const header = input.headers[STAMP_HEADER];
          stamp = header && defaultPayloadConverter.fromPayload(header);
          return next(input);
        },
      },
    ],
    outbound: [
      {
        scheduleActivity: (input, next) => next(forActivity(input)),
        scheduleLocalActivity: (input, next) => next(forActivity(input)),
        continueAsNew: (input, next) => next(stamped(input)),
        startChildWorkflowExecution(input, next) {
          const { workflowType, typedSearchAttributes } = workflowInfo();
          // The gate lists workflows by their quota group.
          const key = SEARCH_ATTRIBUTE_KEYS.quotaGroup;
          const value = stamp && typedSearchAttributes.get(key);
          const options = value ? { typedSearchAttributes: [{ key, value }], ...input.options } : input.options;
          return next(stamped({ ...input, options }, COMPOSING_TYPES.includes(workflowType) ? { isComposed: true } : {}));
        },
      },
    ],
  };
}
