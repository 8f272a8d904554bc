import { ApplicationFailure } from '@temporalio/activity';
import type { FeitianError } from '../services/base/errors.ts';

type Refusal = abstract new (...args: never[]) => FeitianError;

/** Wraps activities so that errors of the given classes (rejected requests) are not retried. Other errors, such as an outage, still are. */
export function withRefusals<Activities extends Record<string, (request: never) => Promise<unknown>>>(
  refusals: readonly Refusal[],
  activities: Activities,
): Activities {
  const refuse = (error: FeitianError): never => {
    if (!refusals.some((refusal) => error instanceof refusal)) throw error;
    throw ApplicationFailure.create({ nonRetryable: true, type: error.code, message: error.reason });
  };
  const wrapped = Object.entries(activities).map(([name, activity]) => [name, (request: never) => activity(request).catch(refuse)]);
  return Object.fromEntries(wrapped) as Activities;
}
