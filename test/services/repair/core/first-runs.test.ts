import { expect, test } from 'vitest';
import type { PlannedRun } from '../../../../services/fuxi/backfill-contract.ts';
import { withoutFirstRuns } from '../../../../services/repair/core/first-runs.ts';

const date = '2026-01-31';
const runOf = (job: string, after: number[] = [], behind: number[] = []): PlannedRun => ({
  job,
  period: date,
  date,
  why: '',
  after,
  behind,
});

test('a period that has never succeeded runs only if another needs it', () => {
  const report = runOf('report', [1], [0]);
  expect(withoutFirstRuns([runOf('a'), runOf('b'), report], new Set([report]))).toEqual({
    runs: [runOf('b'), runOf('report', [0])],
    notes: [expect.stringContaining(`left out: a ${date};`)],
  });
});
