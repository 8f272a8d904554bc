import { expect, test } from 'vitest';
import { DAY_MS } from '../../../../../services/base/units.ts';
import { expiredEntries } from '../../../../../services/fuxi/core/reuse/expiry.ts';

test.each([
  ['a job that still runs keeps its old results', { index: 1, table: 20, 'results.a': 300 }, false, ['table']],
  ['a job that no longer runs keeps nothing', { index: 16, 'results.a': 16 }, false, ['index', 'results.a']],
  ['a failed run keeps the results alive', { index: 16, 'results.a': 20, 'results.b': 1 }, false, ['index']],
  ['a monthly job keeps its last run', { index: 30, table: 30, older: 60, 'results.a': 300 }, true, ['older']],
  ['its next run does not lose that when it uses a result', { index: 30, table: 30, 'results.a': 0 }, true, []],
])('%s', (_, agesInDays, isScheduled, expired) => {
  const nowMs = 1_000 * DAY_MS;
  const entries = Object.entries(agesInDays).map(([name, days]) => ({ name, path: `/job/${name}`, modifiedAtMs: nowMs - days * DAY_MS }));
  expect(expiredEntries(entries, nowMs, isScheduled).map(({ name }) => name)).toEqual(expired);
});
