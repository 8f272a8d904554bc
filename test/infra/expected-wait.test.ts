import { expect, test } from 'vitest';
import { expectedWaitMs, timeLeftMs } from '../../infra/cli/fuxi/expected-wait.ts';
import { noProgress } from '../../services/fuxi/core/task-master/progress.ts';

test('the rest of a task takes as long as its instances did until now', () => {
  const progress = { ...noProgress(100, 0), done: 20, running: 4, attemptMs: 20_000 };
  expect(timeLeftMs(progress)).toBe(78_000);
  expect(timeLeftMs({ ...progress, done: 0 })).toBeUndefined();
});

test('a request waits until the work before it is done, by all containers together', () => {
  expect(expectedWaitMs([60_000], 1, 4)).toBe(15_000);
  expect(expectedWaitMs([60_000, undefined, 20_000], 3, 4), 'one that has not begun is like the others').toBe(30_000);
  expect(expectedWaitMs([undefined], 1, 4)).toBeUndefined();
});
