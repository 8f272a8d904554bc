import { expect, it } from 'vitest';
import { joinRepairs } from '../../../infra/repository/plan-repair.ts';

it('a job after two changed ones runs once, after both', () => {
  const date = '2026-01-31';
  const repairFrom = (job: string) => ({
    jobs: [job, 'report'].map((name) => ({ document: { name, tasks: { t: { run: { sql: 'select 1' } } } }, memo: {} })),
    runs: [
      { job, date, after: [] },
      { job: 'report', date, after: [0] },
    ],
    atOnce: 1,
  });
  expect(joinRepairs(['a', 'b'].map(repairFrom)).runs).toMatchObject([{ job: 'a' }, { job: 'b' }, { job: 'report', after: [0, 1] }]);
});
