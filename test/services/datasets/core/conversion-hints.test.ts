import { expect, test } from 'vitest';
import { conversionOf } from '../../../../services/datasets/core/conversion-hints.ts';

function noteOn(value: string, name = 'x', otherType?: 'DOUBLE' | 'TIMESTAMP'): string | undefined {
  const conversion = conversionOf({ name, type: 'VARCHAR', because: `${JSON.stringify(value)} in /a.csv, row 2` }, otherType);
  return conversion && `${conversion.reason}; ${conversion.advice}`;
}

test.each([
  ['01/02/2024', 'can be 1 February or 2 January', "strptime(x, '%d/%m/%Y') or strptime(x, '%m/%d/%Y')"],
  ['15/01/24', 'is a date with the day first', "strptime(x, '%d/%m/%y')"],
  ['1.15.2024', 'is a date with the month first', "strptime(x, '%m.%d.%Y')"],
  ['15-01-2024 9:30 PM', 'is a date with the day first', "strptime(x, '%d-%m-%Y %I:%M %p')"],
  ['15 Jan 2024', 'is a date with a name in it', "strptime(x, '%d %b %Y')"],
  ['January 15, 2024', 'is a date with a name in it', "strptime(x, '%B %d, %Y')"],
  ['1,5', 'has a decimal comma', "replace(x, ',', '.')::double"],
  ['-1.234,5', 'has a decimal comma', "replace(regexp_replace(x, '[^0-9,+-]([0-9]{3})', '\\1', 'g'), ',', '.')::double"],
  ['1,234', 'can be 1.234 or 1234', "replace(x, ',', '.')::double or replace(x, ',', '')::double"],
  ['1,234,567.8', 'has commas between thousands', "replace(x, ',', '')::double"],
])('%s: people are told what it can mean, and how to compare it', (value, is, write) => {
  expect(noteOn(value)).toBe(`"${value}" in /a.csv, row 2 ${is}; write ${write}`);
});

test('a word among numbers or dates is told, but not one among texts', () => {
  expect(noteOn('Total', 'id', 'DOUBLE')).toMatch(/is none of its numbers; write nullif\(id, 'Total'\)::double$/);
  expect(noteOn('#N/A', 'id', 'TIMESTAMP')).toMatch(/nullif\(id, '#N\/A'\)::timestamp$/);
  expect([noteOn('n/a'), noteOn('A3', 'id', 'DOUBLE')]).toEqual([undefined, undefined]);
});

test('a column is named as in SQL', () => {
  expect(noteOn('1,5', 'net "price"')).toMatch(/write replace\("net ""price""", /);
});

test.each(['Paris', '1.2.24', '10.0.0.1', '40/13/2024', '15 Oak 2024', '15 Januar 2024', '1,2,3', '12 Main St'])(
  '%s is just text',
  (value) => {
    expect(noteOn(value)).toBeUndefined();
  },
);
