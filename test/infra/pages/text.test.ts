import fc from 'fast-check';
import { expect, it } from 'vitest';
import { parseDataName } from '../../../infra/pages/data/links.ts';
import { findLines, OVERLAP_BYTES, WINDOW_BYTES, wholeLines } from '../../../infra/pages/job/log-text.ts';
import { pageUrl } from '../../../services/base/page-links.ts';
import { jobSummary } from '../../../services/fuxi/core/job-master/job-summary.ts';
import { outputName } from '../../../services/lineage/core/locations.ts';

const textOf = (characters: string, minLength = 0) => fc.string({ unit: fc.constantFrom(...characters), minLength });

it('a search finds the lines that a filter finds, with the offsets of the matches', () =>
  fc.assert(
    fc.property(fc.array(textOf('aA.(é飞')), fc.constantFrom('a', '.', '(a', 'É', '飞'), (lines, wanted) => {
      const log = Buffer.from(lines.join('\n'));
      const found = [...findLines(log, wanted)];
      const lower = wanted.toLowerCase();
      expect(found).toMatchObject(lines.flatMap((text, i) => (text.toLowerCase().includes(lower) ? { line: i + 1, text } : [])));
      for (const { offset } of found) expect(log.toString('utf8', offset).toLowerCase().startsWith(lower)).toBe(true);
    }),
  ));

it('paging through a log leaves no byte out, whatever the lengths of its lines', () =>
  fc.assert(
    fc.property(fc.array(fc.oneof(fc.nat(2 * OVERLAP_BYTES), fc.nat(2 * WINDOW_BYTES))), (lengths) => {
      const log = Buffer.from(lengths.map((length) => 'x'.repeat(length)).join('\n'));
      const windowAt = (at: number) => wholeLines(log.subarray(at, at + WINDOW_BYTES), at, log.length);
      for (let shown = windowAt(0); shown.end < log.length; ) {
        const later = windowAt(shown.end - OVERLAP_BYTES);
        expect(later.start).toBeLessThanOrEqual(shown.end);
        expect(windowAt(Math.max(0, later.start - WINDOW_BYTES + OVERLAP_BYTES)).end).toBeGreaterThanOrEqual(later.start);
        shown = later;
      }
    }),
  ));

it('the name of a partition leads back to it', () =>
  fc.assert(
    fc.property(fc.dictionary(textOf('ab_', 1), textOf('a ,=()"\\/\n'), { minKeys: 1 }), (partition) => {
      const output = { location: 'eu.sales', partition };
      expect(parseDataName(outputName(output))).toEqual(output);
    }),
  ));

it('a link keeps any id, and has nothing that ends it in Markdown', () =>
  fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), fc.string(), (id, task) => {
      const url = pageUrl('job', { id, task }, 'http://localhost/pages');
      expect(Object.fromEntries(new URL(url).searchParams)).toEqual({ id, task });
      expect(url).not.toMatch(/[()<>\s]/);
    }),
  ));

it("a job's summary says what it does, and leaves out what Temporal has no room for", () => {
  const summaryOf = (output: unknown) => jobSummary({ name: 'sales', tasks: { pull: {}, sum: { output } } }, { label: 'Logs', url: '/x' });
  expect(summaryOf({ table: 'totals' })).toBe('sales runs pull, sum and publishes `totals`. [Logs](/x)');
  expect(summaryOf('飞'.repeat(120))).toBe('sales runs pull, sum. [Logs](/x)');
});
