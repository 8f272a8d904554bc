import { describe, expect, test } from 'vitest';
import { parseTargetTime } from '../../../infra/backup/archive/parse-target-time.ts';
import { nextSegment, segmentBefore } from '../../../services/archive/log-names.ts';
import { quietSince } from '../../../services/archive/quiet.ts';
import { expiredFiles, mergeSpans, type Series, spanFor, spansOf } from '../../../services/archive/spans.ts';

const MIB = 1_048_576;
const segment = (number: number): string => `0000000100000000000000${number.toString(16).toUpperCase().padStart(2, '0')}`;

/** Log files by number, each written last at ten times its number. */
function seriesOf(id: string, files: readonly number[], bases: readonly [endedMs: number, first: number, last: number][]): Series {
  const log = files.map((number) => ({ file: segment(number), writtenMs: number * 10, name: `${id}/${number}` }));
  return {
    id,
    cluster: 'local',
    segmentBytes: 16 * MIB,
    bases: bases.map(([endedMs, first, last]) => ({
      id: `${endedMs}`,
      endedMs,
      firstSegment: segment(first),
      lastSegment: segment(last),
    })),
    log: new Map(log.map((file) => [file.file, file])),
  };
}
const range = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, i) => from + i);

describe('segments of the log', () => {
  test('have names that count to 4 GiB in their last part', () => {
    expect(nextSegment('0000000100000000000000FE', 16 * MIB)).toBe('0000000100000000000000FF');
    expect(nextSegment('0000000100000000000000FF', 16 * MIB)).toBe('000000010000000100000000');
    expect(nextSegment('000000020000000A00000003', 1024 * MIB)).toBe('000000020000000B00000000');
  });

  test('hold the byte before an address', () => {
    expect(segmentBefore('0/3000158', 1, 16 * MIB)).toBe('000000010000000000000003');
    expect(segmentBefore('0/3000000', 1, 16 * MIB)).toBe('000000010000000000000002');
    expect(segmentBefore('1/0', 2, 16 * MIB)).toBe('0000000200000000000000FF');
  });
});

describe('points in time that can be restored', () => {
  test('begin at the end of a base backup and reach as far as its log', () => {
    const series = seriesOf('a', range(1, 9), [[25, 2, 2]]);
    expect(spansOf([series])).toMatchObject([{ fromMs: 25, toMs: 90 }]);
  });

  test('need the log of the base backup itself', () => {
    expect(spansOf([seriesOf('a', [2, 4], [[35, 2, 3]])])).toEqual([]);
    expect(() => spanFor([seriesOf('a', [2, 4], [[35, 2, 3]])], 35)).toThrow('no complete base backup');
  });

  test('end at a hole in the log and go on with the next base backup', () => {
    const series = seriesOf(
      'a',
      [1, 2, 3, 5, 6, 7],
      [
        [15, 1, 1],
        [65, 6, 6],
      ],
    );
    expect(mergeSpans(spansOf([series]))).toEqual([
      { fromMs: 15, toMs: 30 },
      { fromMs: 65, toMs: 70 },
    ]);
    expect(spanFor([series], 30)).toMatchObject({ fromMs: 15 });
    expect(() => spanFor([series], 31)).toThrow(`the log file ${segment(4)} is missing`);
    expect(() => spanFor([series], 71)).toThrow(/cannot be restored\. The archive has .* to .* and .* to /);
  });

  test('are restored from the newest base backup before them', () => {
    const series = seriesOf('a', range(1, 9), [
      [15, 1, 1],
      [55, 5, 5],
    ]);
    expect(spanFor([series], 54).fromMs).toBe(15);
    expect(spanFor([series], 55).fromMs).toBe(55);
    expect(spanFor([series], 'latest').fromMs).toBe(55);
  });

  test('reach further while nothing is committed', () => {
    const series = { ...seriesOf('a', range(1, 3), [[15, 1, 1]]), quiet: { segment: segment(3), untilMs: 400 } };
    expect(spansOf([series])).toMatchObject([{ toMs: 400 }]);
    expect(spansOf([{ ...series, quiet: { segment: segment(4), untilMs: 400 } }])).toMatchObject([{ toMs: 30 }]);
  });
});

describe('what is too old', () => {
  const series = seriesOf('a', range(1, 9), [
    [15, 1, 1],
    [45, 4, 4],
    [75, 7, 7],
  ]);

  test('is all before the base backup that the oldest point in time needs', () => {
    expect(expiredFiles([series], 50)).toEqual({ bases: [{ series: 'a', id: '15' }], log: ['a/1', 'a/2', 'a/3'] });
    expect(expiredFiles([series], 44)).toEqual({ bases: [], log: [] });
    expect(expiredFiles([series], 10_000)).toMatchObject({ bases: [{ id: '15' }, { id: '45' }] });
  });

  test('is a whole series once a newer one has a base backup', () => {
    const next = seriesOf('b', range(10, 12), [[105, 10, 10]]);
    expect(expiredFiles([series, next], 91).log).toHaveLength(9);
    expect(expiredFiles([series, next], 90).log).toEqual(range(1, 6).map((number) => `a/${number}`));
    expect(expiredFiles([series, seriesOf('b', [10], [])], 10_000).bases).toHaveLength(2);
  });
});

test('a database is quiet while no transaction runs and none has begun', () => {
  const look = { atMs: 0, oldest: '7', next: '7', segment: 'a' };
  const since = quietSince(undefined, look);
  expect(since).toEqual({ next: '7', segment: 'a' });
  expect(quietSince(since, { ...look, segment: 'b' })).toBe(since);
  expect(quietSince(since, { ...look, next: '8' })).toBeUndefined();
  expect(quietSince(since, { ...look, oldest: '8', next: '8', segment: 'b' })).toEqual({ next: '8', segment: 'b' });
});

describe('a point in time', () => {
  const now = new Date(2026, 11, 21, 12, 0, 0).getTime();

  test.each([
    ['2026-12-21 10:30', new Date(2026, 11, 21, 10, 30).getTime()],
    ['2026-12-21T10:30:05.25', new Date(2026, 11, 21, 10, 30, 5, 250).getTime()],
    ['2026-12-20', new Date(2026, 11, 20).getTime()],
    ['10:30', new Date(2026, 11, 21, 10, 30).getTime()],
    ['2026-12-21T10:30:00Z', Date.UTC(2026, 11, 21, 10, 30)],
    ['2026-12-21 10:30:00+08:00', Date.UTC(2026, 11, 21, 2, 30)],
    ['10 minutes ago', now - 600_000],
    ['1 Day ago', now - 86_400_000],
    ['latest', 'latest'],
  ])('is written %s', (text, moment) => {
    expect(parseTargetTime(text, now)).toBe(moment);
  });

  test.each(['', 'yesterday', '2026-02-30', '2026-12-21 24:30', '25:00', '2026-12-21 10:75', '5 minutes', '1766313000'])(
    'is not written %j',
    (text) => {
      expect(parseTargetTime(text, now)).toBeUndefined();
    },
  );
});
