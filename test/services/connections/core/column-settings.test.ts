import { expect, test } from 'vitest';
import { columnSettings, parseCopyType } from '../../../../services/connections/core/column-settings.ts';

const lines = { schema: 'public', name: 'lines', columns: [{ name: 'rate' }, { name: 'took' }] };
const calls = { schema: 'public', name: 'Calls', columns: [{ name: 'took' }] };

test.each([
  ['Numeric( 18, 6 )', 'DECIMAL(18,6)'],
  ['decimal(9)[]', 'DECIMAL(9,0)[]'],
  ['text', 'VARCHAR'],
  ['decimal', undefined],
  ['decimal(39,2)', undefined],
  ['decimal(2,3)', undefined],
  ['int[][]', undefined],
  ['int); select (1', undefined],
])('the type %s is %s', (text, type) => expect(parseCopyType(text)).toBe(type));

test('an entry without a wildcard overrides the others', () => {
  const settings = columnSettings([lines, calls], { types: { 'calls.took': 'VARCHAR', '*.took': 'INTERVAL' }, invalid: ['lines.*'] });
  expect([settings.typeOf(lines, 'took'), settings.typeOf(calls, 'took'), settings.typeOf(lines, 'rate')]).toEqual([
    'INTERVAL',
    'VARCHAR',
    undefined,
  ]);
  expect([settings.nullsInvalid(lines, 'took'), settings.nullsInvalid(calls, 'took')]).toEqual([true, false]);
  expect([...settings.problems, ...settings.warnings]).toEqual([]);
});

test('two types for a column are a problem, and an entry without a column is a warning', () => {
  const { problems, warnings } = columnSettings([lines], { types: { 'lines.*': 'DOUBLE', '*.took': 'INTERVAL' }, invalid: ['lines.born'] });
  expect(problems).toEqual([expect.stringContaining('public.lines.took different types in lines.* and *.took')]);
  expect(warnings).toEqual([expect.stringContaining('"invalid" has lines.born, which matches no copied column')]);
});
