import { createRequire } from 'node:module';
import { DuckDBConnection } from '@duckdb/node-api';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';

const { assertTemplate, literalOf } = createRequire(import.meta.url)('../../../../services/fuxi/pipeline/sql-text.cjs');
const connection = await DuckDBConnection.create();
afterAll(() => connection.closeSync());

const text = fc.string({ unit: fc.constantFrom(...'\'"\\\0\n$-/*;{}()eé😀 ') });

test('DuckDB reads each constant as the value that it was made of', async () => {
  const date = fc.date({ min: new Date(0), max: new Date('9999-01-01'), noInvalidDate: true });
  const fraction = fc.double().filter((each) => !Number.isSafeInteger(each));
  const values = fc.oneof(text, fc.array(text), fc.integer({ min: -1e9, max: 1e9 }), fraction, fc.boolean(), fc.constant(null), date);
  await fc.assert(
    fc.asyncProperty(values, async (value) => {
      expect((await connection.runAndReadAll(`select ${literalOf(value)}`)).getRowsJS()).toEqual([[value]]);
    }),
  );
});

test.each(["'", "'it''s ", '"', '-- ', '/* /* */', '$$', '$a$ $$', "e'\\'", "e'a''\\'", "e'a'\n'\\'"])(
  'a value after %j is refused',
  (open) => {
    expect(() => assertTemplate([`select ${open}`, ''])).toThrow('inside quotes or a comment');
  },
);

test.each(["'it''s',", "'\\',", "e'\\'',", "-- '\n", "/* ' /* */ */", "$$'$$,", '$item,', '{date: 1},'])(
  'a value after %j is accepted',
  (closed) => {
    assertTemplate([`select ${closed}`, ' -- end']);
  },
);

test('placeholders, and values that SQL lacks, are refused', () => {
  expect(() => assertTemplate(["from t where day = '{date-1d}'"])).toThrow('fills in no {date}');
  for (const value of [undefined, {}, Promise.resolve(), new Date(Number.NaN)]) expect(() => literalOf([value])).toThrow('must be a table');
});
