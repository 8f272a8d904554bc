/** Runs the activities of the task queue `feitian`. Any attempt can be late, get lost before or after its effect, or take effect again much later. */
import assert from 'node:assert/strict';
import { ApplicationFailure, CancelledFailure, TimeoutFailure } from '@temporalio/common';
import { unversionedName } from '../../../services/fuxi/activities-contract.ts';
import type { Agenda } from './agenda.ts';
import type { ActivityCall } from './temporal.ts';

// biome-ignore lint/suspicious/noExplicitAny: each model gives the type of its request
export type ActivityModels = Record<string, (request: any, call: ActivityCall) => unknown>;

const LOST_SHARE = 0.04;
/** So every activity ends within a known time. */
const LOSSES_MAX = 2;
/** A commit can wait this long for a lock. The job must hold no container meanwhile. */
const SLOW_COMMIT_MS = 150_000;

export function runActivity(agenda: Agenda, models: ActivityModels, call: ActivityCall, losses = 0): void {
  const name = unversionedName(call.name);
  const model = models[name];
  assert(model, `the model lacks the activity ${name}`);
  const takeEffect = async (): Promise<() => void> => {
    agenda.note(`${call.run.workflowId} runs ${name}${call.isSettled ? ', late' : ''}`);
    try {
      const result = await model(call.args[0], call);
      return () => call.resolve(result);
    } catch (error) {
      if (!(error instanceof ApplicationFailure)) throw error;
      return () => call.reject(error);
    }
  };

  if (losses === LOSSES_MAX || !agenda.chance(LOST_SHARE)) {
    const delayMs = name === 'publishJob' && agenda.chance(0.1) ? SLOW_COMMIT_MS : agenda.latency();
    return agenda.after(delayMs, async () => agenda.after(agenda.latency(), await takeEffect()));
  }
  const effectAfterMs = agenda.oneOf(undefined, 1, agenda.random.int(20_000));
  if (effectAfterMs !== undefined) agenda.after(effectAfterMs, takeEffect);
  agenda.after(3_000, () => {
    if (call.isCancelRequested) call.reject(new CancelledFailure('cancelled'));
    else if (call.isOnlyAttempt) call.reject(new TimeoutFailure('it is lost', undefined, 'START_TO_CLOSE'));
    else if (!call.isSettled) runActivity(agenda, models, call, losses + 1);
  });
}
