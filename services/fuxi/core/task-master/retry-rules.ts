/** Decides what a failed attempt means for its instance: another attempt, or the end. The limits and delays are in failure-policy.ts. */

import type { AttemptResult } from '../../batch-contract.ts';
import type { RunningBatch } from './batch.ts';
import { ATTEMPTS_DEFAULT, EVICTIONS_MAX, type FailureKind, normalizeMessage, retryDelayMs, UNCOUNTED_MAX } from './failure-policy.ts';
import type { Instance } from './instance.ts';

/** Four attempts outlast the block of a limit per minute. */
const SERVICE_DELAY_MS = { first: 4_000, max: 100_000 };

export interface FailedAttempt {
  instance: Instance;
  batch: RunningBatch;
  result: AttemptResult & { ok: false };
  kind: FailureKind;
}

export interface RetryRules {
  maxAttempts: number;
  /** The wait after a failure. If it is set, the user expects transient failures. @default a short, growing delay */
  retryDelayMs?: number | undefined;
  /** The program calls a service, whose limit or outage may be the cause. */
  backsOff?: boolean | undefined;
}

/** `what` completes a sentence that begins with the instance. */
export type Verdict = { kind: 'retry'; delayMs: number } | { kind: 'exhausted'; what: string };

/** Counts the failure in its instance. @param hasMoreMemory the attempt ran out of memory, and the next one gets more */
export function countFailure({ instance, batch, result, kind }: FailedAttempt, rules: RetryRules, hasMoreMemory: boolean): Verdict {
  const exhausted = (what: string): Verdict => ({
    kind: 'exhausted',
    what: `${what}, the last time on ${batch.container.node}: ${result.message}`,
  });
  if (kind === 'evicted')
    return ++instance.evictions >= EVICTIONS_MAX
      ? exhausted(`lost its compute host ${times(instance.evictions)}`)
      : { kind: 'retry', delayMs: 0 };
  if (kind !== 'counted')
    return ++instance.uncounted >= UNCOUNTED_MAX
      ? exhausted(`was interrupted ${times(instance.uncounted)}`)
      : { kind: 'retry', delayMs: 0 };
  const backsOff = rules.backsOff && result.code === 'ProgramFailed' && !result.isOutOfMemory;
  if (backsOff && result.facts?.hasProgressed) instance.counted = 0;
  if (++instance.counted >= rules.maxAttempts) return exhausted(`failed ${times(instance.counted)}`);
  if (backsOff) return { kind: 'retry', delayMs: Math.min(SERVICE_DELAY_MS.max, SERVICE_DELAY_MS.first * 5 ** (instance.counted - 1)) };
  // The same message twice indicates a bug.
  const hasErrorText = result.code === 'ProgramFailed' && !result.facts?.hasNoErrorText;
  const isRepeated = hasErrorText && normalizeMessage(result.message) === instance.lastFailure;
  if (isRepeated && !expectsFailures(rules) && !hasMoreMemory) return exhausted('failed twice in the same way');
  instance.lastFailure = normalizeMessage(result.message);
  return { kind: 'retry', delayMs: rules.retryDelayMs ?? retryDelayMs(instance.counted) };
}

/** A user who has set a delay or raised `maxAttempts` expects transient failures. */
export const expectsFailures = (rules: RetryRules): boolean => rules.maxAttempts > ATTEMPTS_DEFAULT || rules.retryDelayMs !== undefined;

const times = (n: number): string => (n === 1 ? 'once' : `${n} times`);
