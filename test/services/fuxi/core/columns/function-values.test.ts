import { expect, test } from 'vitest';
import {
  readDate,
  readDecimal,
  readDouble,
  readInteger,
  readText,
  readTimestamp,
  valueKind,
  writeDouble,
} from '../../../../../services/fuxi/core/columns/function-values.ts';

test.each([
  ['VARCHAR', 'text'],
  ['DECIMAL(18,3)', 'decimal'],
  ['TIMESTAMP', 'timestamp'],
  ['TIMESTAMP WITH TIME ZONE', undefined],
  ['VARCHAR[]', undefined],
  ['JSON', undefined],
])('%s is %s for a program', (type, kind) => {
  expect(valueKind(type)).toBe(kind);
});

test.each<[string, unknown, unknown]>([
  ['text', readText('a\0😀'), 'a\0😀'],
  ['half a character', readText('\ud83d'), undefined],
  ['integer', readInteger('-32768', 16), -32768n],
  ['too large integer', readInteger('32768', 16), undefined],
  ['number where digits are expected', readInteger(5, 16), undefined],
  ['double', readDouble(0.1), 0.1],
  ['double without a word in JSON', readDouble('-Infinity'), Number.NEGATIVE_INFINITY],
  ['text as a double', readDouble('0x10'), undefined],
  ['decimal', readDecimal('-0.5', 4, 2), -50n],
  ['decimal with more zeros', readDecimal('99.99000', 4, 2), 9999n],
  ['decimal with more digits', readDecimal('0.001', 4, 2), undefined],
  ['too large decimal', readDecimal('100', 4, 2), undefined],
  ['decimal that is not a number', readDecimal('NaN', 4, 2), undefined],
  ['date', readDate('1969-12-31'), -1],
  ['day that no month has', readDate('2026-02-30'), undefined],
  ['timestamp', readTimestamp('1970-01-01 00:00:01.5'), 1_500_000n],
  ['timestamp of JavaScript', readTimestamp('1969-12-31T23:59:59.999Z'), -1_000n],
  ['timestamp of another zone', readTimestamp('1970-01-01T00:00:01+01:00'), undefined],
])('%s', (_, found, expected) => {
  expect(found).toBe(expected);
});

test.each([0, -0, 1e300, Number.NaN, Number.NEGATIVE_INFINITY])('the double %d stays the same in JSON', (value) => {
  expect(readDouble(JSON.parse(JSON.stringify(writeDouble(value))))).toBe(value);
});
