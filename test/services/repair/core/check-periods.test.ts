import { expect, test } from 'vitest';
import { checkPeriod } from '../../../../activities/fuxi/repair/check-period.ts';
import type { JobRecords } from '../../../../activities/fuxi/repair/read-records.ts';
import type { Sources } from '../../../../activities/fuxi/repair/sources.ts';
import { timetableOf } from '../../../../services/base/timetable.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import type { CheckedRecord } from '../../../../services/lineage/contract.ts';
import type { JobHistory } from '../../../../services/repair/core/job-history.ts';
import type { Period } from '../../../../services/repair/core/periods.ts';

const output = { location: '/total' };
const document = { name: 'total', schedule: { cron: '@daily' }, tasks: { t: { run: { sql: 'select 1' }, output: output.location } } };

test.each<[string, Partial<CheckedRecord>, string]>([
  ['has read it', { ownInputs: [output] }, 'unknown'],
  ['has read what another job made of it', { isFedBack: true }, 'unknown'],
  ['has read only another output', { ownInputs: [{ location: '/other' }] }, 'done'],
  ['has not read it', {}, 'done'],
])('a period whose output was replaced by a later one that %s', async (_, fields, state) => {
  const parsed = parseJob(document);
  const sources = { jobAt: async () => parsed.ok && parsed.job, programs: async () => ({}) } as unknown as Sources;
  const history = { document, parameters: {}, timetable: timetableOf(document) } as unknown as JobHistory;
  const later = { output, date: '2026-03-02T00:00', ...fields } as CheckedRecord;
  const records: JobRecords = {
    byOutput: new Map([[output.location, later]]),
    byPeriod: new Map([['2026-03-02', [later]]]),
    isPartial: false,
  };
  const date = '2026-03-01T00:00';
  const period = { period: '2026-03-01', date, state: 'done', reasons: [], run: { date } } as unknown as Period;
  expect(await checkPeriod(sources, history, records, period)).toMatchObject({
    state,
    reasons: state === 'done' ? [] : [expect.stringContaining('later periods have built /total on its result')],
  });
});
