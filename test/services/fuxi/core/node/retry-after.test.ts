import { expect, test } from 'vitest';
import { retryDelayMs } from '../../../../../services/fuxi/core/node/retry-after.ts';

test.each([
  ['120', 0, 120_000],
  [' 2.5 ', 0, 2_500],
  ['Thu, 01 Jan 2026 00:00:30 GMT', 0, 30_000],
  ['Wed, 31 Dec 2025 00:00:00 GMT', 0, 1_000],
  ['0', 100_000, 10_000],
  ['3600', 0, 3_600_000],
  ['3600', 1_000, undefined],
  ['soon', 0, undefined],
  ['-1', 0, undefined],
  [undefined, 0, undefined],
])('after %s, a call that has waited %i ms waits %s ms', (header, waitedMs, delayMs) => {
  expect(retryDelayMs(header, waitedMs, Date.parse('2026-01-01T00:00:00Z'))).toBe(delayMs);
});
