import { expect, test } from 'vitest';
import { LongWorkState, longStepMs } from '../../../services/base/long-state.ts';

test('a pause hides the phase until it is over, and does not outlast the work', () => {
  const state = new LongWorkState<'copying' | 'checking' | 'done'>('copying', 1_000);
  state.paused = true;
  state.enter('checking');
  expect([state.phase, state.unpausedPhase]).toEqual(['paused', 'checking']);
  state.finish('done', 'all is there', 5_000);
  expect(state).toMatchObject({
    phase: 'done',
    hasEnded: true,
    message: 'all is there',
    times: { startedAtMs: 1_000, finishedAtMs: 5_000 },
  });
});

test('steps grow, so that days of work need fewer than ten thousand events', () => {
  const EVENTS_A_STEP = 7;
  let hours = 0;
  for (let i = 0; i * EVENTS_A_STEP < 10_000; i++) hours += longStepMs(i) / 3_600_000;
  expect(hours).toBeGreaterThan(100);
  expect(longStepMs(0)).toBeLessThan(5_000);
});
