import { expect, it } from 'vitest';
import { joinRepairs } from '../../../../activities/fuxi/repository/plan-repair.ts';

it('a job after two changed ones runs once, after both, and only if it has succeeded before', () => {
  const date = '2026-01-31';
  const repairFrom = (job: string) => ({
    jobs: [job, 'report'].map((name) => ({ document: { name, tasks: { t: { run: { sql: 'select 1' } } } }, memo: {} })),
    runs: [
      { job, date, after: [] },
      { job: 'report', date, after: [0] },
    ],
    atOnce: 1,
  });
  const runsIf = (...succeeded: string[]) =>
    joinRepairs(['a', 'b'].map(repairFrom), new Set(succeeded.map((job) => `${job} ${date}`))).runs;
  expect(runsIf('a', 'b')).toMatchObject([{ job: 'a' }, { job: 'b' }]);
  expect(runsIf('a', 'report')).toMatchObject([{ job: 'a' }, { job: 'b' }, { job: 'report', after: [0, 1] }]);
});
