import fc from 'fast-check';
import { expect, test } from 'vitest';
import { timetableOf } from '../../../../services/base/timetable.ts';
import { originOf } from '../../../../services/fuxi/core/document/origin.ts';
import { identityOf } from '../../../../services/fuxi/core/schedule/run-identity.ts';
import { runWrites } from '../../../../services/fuxi/core/schedule/run-writes.ts';
import { periodsOf } from '../../../../services/repair/core/periods.ts';
import { evaluateSpan } from '../../../../services/shennong/core/ledger.ts';
import { latestCumulative } from '../../../../services/shennong/core/made-up.ts';
import type { LedgerRun } from '../../../../services/shennong/jobs-contract.ts';
import { dailyJob, openJobAt } from '../../../helpers/linked-job.ts';

const jobAt = await openJobAt();

test.each<[string, object, boolean]>([
  ['from stock', {}, true],
  ['from input', { input: { connection: 'shop', table: 'orders', since: 'at' }, output: { table: 'o', key: ['id'] } }, true],
  ['from stock', { output: { connection: 'shop', table: 'o' } }, true],
  ["from '/in/{date}.csv'", {}, false],
  ['from stock', { output: { table: 'o', partition: { day: '{date}' } } }, false],
  ['from stock', { output: { table: 'o', append: true } }, false],
  ['select n + 1 as n from o', {}, false],
  ["from '/o/*.parquet'", { output: '/o' }, false],
  ['', { run: { command: ['fetch'] }, output: '/o' }, false],
])('%s with %j is cumulative: %s', async (sql, more, expected) => {
  const document = dailyJob(sql, { output: { table: 'o' }, ...more });
  const job = await jobAt(document, '2026-01-01');
  expect(runWrites(originOf(document, { plannedMs: 0, hasParent: false }), job, Date.parse('2026-01-02')).isCumulative).toBe(expected);
  expect(runWrites(originOf(document, { plannedMs: 0, hasParent: false }), job, Date.parse('2025-12-31')).isCumulative).toBe(false);
});

test('`after` and the calendar count exactly the days whose rows are in the table', () => {
  const document = { schedule: { cron: '@daily' } };
  const nights = fc.array(fc.record({ outcome: fc.constantFrom('done', 'failed', 'skipped'), undos: fc.nat(2) }), { maxLength: 9 });
  const property = fc.property(nights, fc.boolean(), (given, isCumulative) => {
    const days = given.map((_, i) => `2026-01-0${i + 1}`);
    const runs: LedgerRun[] = [];
    const record = (date: string, outcome: LedgerRun['outcome']): void => {
      const identity = identityOf({ ...document, date }, { plannedMs: 0, hasParent: false });
      runs.push({ ...identity, workflowId: date, runId: date, outcome, isCumulative, atMs: runs.length });
    };
    const versions: string[][] = [[]];
    for (const [i, { outcome, undos }] of given.entries()) {
      if (outcome !== 'skipped') record(days[i]!, outcome);
      if (outcome === 'done') versions.push(isCumulative ? days.slice(0, i + 1) : [...versions.at(-1)!, days[i]!]);
      for (let left = undos; left > 0 && versions.length > 1; left--) record(versions.pop()!.at(-1)!, 'cancelled');
    }
    const ready = days.filter(
      (span) =>
        'run' in
        evaluateSpan(
          runs.filter(({ period }) => period === span),
          { span, parameters: {}, latest: runs },
        ),
    );
    const history = { timetable: timetableOf(document), runs, parameters: {}, cumulative: latestCumulative(runs) };
    const done = periodsOf(history, days, { from: '', to: '3' }).flatMap(({ period, state }) => (state === 'done' ? period : []));
    expect({ ready, done }).toEqual({ ready: versions.at(-1), done: versions.at(-1) });
  });
  fc.assert(property, { numRuns: 200 });
});
