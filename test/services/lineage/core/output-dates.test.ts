import { expect, it } from 'vitest';
import { datesSharing } from '../../../../services/lineage/core/output-dates.ts';

const DATES = ['2025-12-15T02:00', '2026-01-15T02:00', '2026-02-01T01:00'];

it.each([
  ['/top25/latest', '2026-02-01', DATES],
  ['/years/2026', '2026-02-01', DATES],
  ['/months/2026-02', '2026-02-01', DATES.slice(2)],
  ['/months/2026/01', '2026-02-01', DATES.slice(1)],
  ['/months/2026-01', '2026-02', undefined],
  ['/days/2026-01-31', '2026-02-01', undefined],
  ['/days/31.01.2026', '2026-02-01', undefined],
  ['/days/2026-02-01', '2026-02-01T02', DATES.slice(2)],
  ['/hours/2026-02-01/02', '2026-02-01T02', undefined],
])('%s, an output of the period %s, is also written on %j', (name, period, expected) => {
  const shares = datesSharing(name, { date: '2026-02-01T02:00', period });
  expect(shares && DATES.filter(shares)).toEqual(expected);
});
