import { expect, test } from 'vitest';
import { type Series, spansOf } from '../../../services/archive/spans.ts';
import { parseHistory } from '../../../services/archive/timelines.ts';

const SEGMENT_BYTES = 16 * 1_048_576;
/** `2:5` is segment 5 of timeline 2. */
const segment = (short: string): string => `0000000${short[0]}${'0'.repeat(15)}${short[2]}`;
/** Timeline 2 begins within segment 4, and timeline 3 exactly at segment 6. */
const HISTORY = parseHistory(
  '00000003.history',
  '1\t0/4000100\tno recovery target specified\n\n2\t0/6000000\tno recovery target specified\n',
  SEGMENT_BYTES,
);

function spans(log: string, base: string, more: Partial<Series> = {}) {
  const files = log.split(' ').map((short) => ({ file: segment(short), writtenMs: 10 * Number(short[2]), name: short }));
  const bases = [{ id: 'base', endedMs: 1, firstSegment: segment(base), lastSegment: segment(base) }];
  const series = {
    id: 's',
    cluster: 'c',
    segmentBytes: SEGMENT_BYTES,
    bases,
    log: new Map(files.map((each) => [each.file, each])),
    history: HISTORY,
  };
  return spansOf([{ ...series, ...more }]).map(({ segments, missing, toMs }) => ({
    log: segments.map(({ name }) => name).join(' '),
    missing,
    toMs,
  }));
}

test('a span follows the newest timeline, and leaves out what an old primary wrote later', () => {
  expect(spans('1:2 1:3 1:4 1:5 2:4 2:5 2:6 3:6 3:7', '1:2')).toEqual([{ log: '1:2 1:3 2:4 2:5 3:6 3:7', missing: undefined, toMs: 70 }]);
});

test('a span ends where the new timeline has no log yet, although the old one has', () => {
  expect(spans('1:2 1:3 1:4 1:5', '1:2')).toEqual([{ log: '1:2 1:3', missing: undefined, toMs: 30 }]);
});

test('a gap before a failover is found', () => {
  expect(spans('1:2 2:4 2:5', '1:2')).toEqual([{ log: '1:2', missing: segment('1:3'), toMs: 20 }]);
});

test('a base backup that an old primary ended after the failover counts for nothing', () => {
  expect(spans('1:4 1:5 2:4 2:5', '1:4')).toEqual([]);
});

test('the idle time of an old primary does not lengthen a span', () => {
  expect(spans('1:3 1:4 2:4', '1:3', { quiet: { segment: segment('1:4'), untilMs: 999 } })).toMatchObject([{ toMs: 40 }]);
});
