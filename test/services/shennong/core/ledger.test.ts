import { expect, test } from 'vitest';
import { identityOf } from '../../../../services/fuxi/core/schedule/run-identity.ts';
import { evaluateSpan } from '../../../../services/shennong/core/ledger.ts';
import type { LedgerRun } from '../../../../services/shennong/jobs-contract.ts';

type Given = [date: string, outcome?: LedgerRun['outcome'], parameters?: Record<string, string>];

/** The runs are given in the order in which they end. @returns the id of the run that counts, or what is in the way */
function judged(
  cron: string | undefined,
  span: string,
  given: Given[],
  parameters = {},
  scheduled?: Record<string, string>,
): string | undefined {
  const runs = given.map(([date, outcome = 'done', values = {}], i) => ({
    ...identityOf({ date, parameters: values, timezone: 'Europe/Berlin', schedule: cron && { cron } }, { plannedMs: 0, hasParent: false }),
    ...{ workflowId: `run-${i}`, runId: String(i), outcome, atMs: i },
  }));
  const answer = evaluateSpan(runs, { span, parameters, scheduled });
  return 'run' in answer ? answer.run.workflowId : answer.why;
}

const two = (value: number): string => String(value).padStart(2, '0');
const february = (days: number, values = {}): Given[] =>
  Array.from({ length: days }, (_, i) => [`2025-02-${two(i + 1)}T02:15`, 'done', values]);
const hoursOf = (day: string): Given[] => Array.from({ length: 24 }, (_, hour) => [`${day}T${two(hour)}:05`]);

test('a span needs each period of the schedule', () => {
  expect(judged('15 2 * * *', '2025-02', february(2))).toBe('it has no run for 2025-02-03 and 25 more of its 28 periods');
  expect(judged('15 2 * * *', '2025-02', february(28))).toBe('run-27');
  expect(judged('15 2 * * *', '2025-02', [...february(28), ['2025-02-10', 'failed']])).toBe('run-28 has failed');
  expect(judged('15 2 * * 1', '2025-02', [['2025-02-03'], ['2025-02-10'], ['2025-02-17'], ['2025-02-24']])).toBe('run-3');
  expect(judged('5 * * * *', '2025-02-01', hoursOf('2025-02-01').slice(1))).toBe('it has no run for 2025-02-01T00');
  expect(judged('*/30 * * * *', '2025-02-01T03', [['2025-02-01T03:30']])).toBe('it has no run for 2025-02-01T03:00');
});

test('a run with other parameters does not stand for that of the schedule', () => {
  const [eu, us] = [{ region: 'eu' }, { region: 'us' }];
  expect(judged('15 2 * * *', '2025-02-01', february(1, us), {}, eu)).toBe('it has no run with region=eu for 2025-02-01');
  expect(judged('15 2 * * *', '2025-02-01', february(1, us), us, eu)).toBe('run-0');
});

test('an hour that the clock skips is no period', () => {
  expect(judged('5 * * * *', '2025-03-30', hoursOf('2025-03-30').toSpliced(2, 1))).toBe('run-22');
});

test('a job without a schedule that has run for several days of a month needs all of them', () => {
  expect(judged(undefined, '2025-02', february(2))).toMatch(/^it has no run for 2025-02-03/);
  expect(judged(undefined, '2025-02', february(28))).toBe('run-27');
  expect(judged(undefined, '2025-02', february(1))).toBe('run-0');
});

test.each([
  ['15 2 * * *', '2025-02-01'],
  ['15 2 * * *', '2025-02-01T02'],
  ['15 2 1 * *', '2025-02'],
  [undefined, '2025-02-01'],
])('with the schedule %s, the run of %s that ended last counts, also if it was started by hand', (cron, span) => {
  const [scheduled, byHand] = ['2025-02-01T02:15', '2025-02-01'];
  expect(judged(cron, span, [[scheduled, 'failed'], [byHand]])).toBe('run-1');
  expect(judged(cron, span, [[scheduled], [byHand, 'failed']])).toBe('run-1 has failed');
  expect(judged(cron, span, [[scheduled], [byHand, 'cancelled']])).toBe('run-1 was cancelled');
  expect(judged(cron, span, [[byHand, 'running'], [scheduled]])).toBe('run-0 has not ended');
});

test('a run for another hour or day neither counts nor holds anything up', () => {
  expect(judged('5 * * * *', '2025-02-01T02', [['2025-02-01T02:05', 'failed'], ['2025-02-01']])).toBe('run-0 has failed');
  expect(judged(undefined, '2025-02-01', [['2025-02-01T02:00', 'failed'], ['2025-02-01T00:00']])).toBe('run-0 has failed');
  expect(judged('5 * * * *', '2025-02-01T02', [['2025-02-01T02:05'], ['2025-02-01T03:05', 'running']])).toBe('run-0');
});

test('each set of parameters needs all periods, unless the job that waits has other values', () => {
  const runs = [...february(28, { region: 'eu' }), ...february(27, { region: 'us' })];
  expect(judged('15 2 * * *', '2025-02', runs)).toBe('it has no run with region=us for 2025-02-28');
  expect(judged('15 2 * * *', '2025-02', runs, { region: 'eu' })).toBe('run-27');
  // A parameter that was added within the month.
  expect(judged('15 2 * * *', '2025-02', [...february(27), ['2025-02-28', 'done', { region: 'eu' }]])).toBe('run-27');
});

test('records of older versions are judged by the schedule that the job has now', () => {
  const old = (date: string, outcome: LedgerRun['outcome'], atMs: number): LedgerRun => ({
    ...{ workflowId: date, runId: '', quotaGroup: 'default', parameters: {}, isDated: true },
    ...{ date, outcome, atMs },
  });
  const runs = [old('2025-02-01T02:15', 'failed', 1), old('2025-02-01T00:00', 'done', 2)];
  const question = { parameters: {}, schedule: 'TZ=UTC 15 2 * * *' };
  expect(evaluateSpan(runs, { ...question, span: '2025-02-01' })).toMatchObject({ run: { workflowId: '2025-02-01T00:00' } });
  expect(evaluateSpan(runs, { ...question, span: '2025-02' })).toEqual({ why: expect.stringContaining('no run for 2025-02-02') });
});
