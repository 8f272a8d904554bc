import { expect, test } from 'vitest';
import { canKeepOrder, hasKeys, type LogEntry, SERIES_ENTRIES_MAX, withEntry } from '../../../../services/connections/core/export-log.ts';

const entryOf = (atMs: number, rows: number, series = 'a'): LogEntry => ({
  ...{ id: `${atMs}`, runId: `${atMs}`, atMs, rows, series },
  ...{ mode: 'merge', key: ['id'], columns: ['id'], cursors: [series] },
});

test('a long series leaves a summary that still orders late exports, and displaces no other series', () => {
  const empty = Array.from({ length: 2 * SERIES_ENTRIES_MAX }, (_, i) => entryOf(i + 3, 0));
  const entries = empty.reduce(withEntry, [entryOf(0, 1, 'b'), entryOf(2, 1)]);
  expect(entries).toHaveLength(SERIES_ENTRIES_MAX + 2);
  expect(entries.slice(0, 2)).toMatchObject([{ series: 'b' }, { isSummary: true }]);
  const replace = { table: 't', scope: 'c', isIncremental: false, publication: { runId: 'late', atMs: 1 } };
  expect(canKeepOrder({ entries, unlogged: [] }, replace)).toBe(false);
});

test('large merges keep the keys of only their last few runs', () => {
  const entries = Array.from({ length: 9 }, (_, i) => entryOf(i, 1e7)).reduce<LogEntry[]>(withEntry, []);
  expect(entries.filter(hasKeys).map(({ atMs }) => atMs)).toEqual([5, 6, 7, 8]);
});
