import { expect, test } from 'vitest';
import { columnsOf, readingOf } from './table-files.ts';

const json = { format: 'json' } as const;

test.each<[string, string[], string]>([
  ['whole numbers', ['1', '9223372036854775807'], 'BIGINT'],
  ['long ids', ['89490200001234567801', '1'], 'VARCHAR'],
  ['numbers', ['1', '2.50', '1e3'], 'DOUBLE'],
  ['numbers and NaN', ['1.5', 'NaN', '-Infinity'], 'DOUBLE'],
  ['lists with a comma at the end', ['[1, 2, ]'], 'BIGINT[]'],
  ['long ids beside numbers', ['1234567890123456789', '1.5'], 'VARCHAR'],
  ['text that looks like a number', ['"5"', '"007"'], 'VARCHAR'],
  ['days', ['"2024-02-29"'], 'DATE'],
  ['moments in another spelling', ['"2024-02-29T10:00:00Z"'], 'VARCHAR'],
  ['numbers and text', ['5', '"5a"'], 'VARCHAR'],
  ['numbers and objects', ['5', '{"b":1}'], 'JSON'],
  ['objects', ['{"b":1}', '{"c":["x"]}'], 'STRUCT("b" BIGINT, "c" VARCHAR[])'],
  ['lists of objects', ['[{"b":1},{"b":2.5}]'], 'STRUCT("b" DOUBLE)[]'],
  ['nothing', ['null'], 'JSON'],
  ['objects with keys that differ only in case', ['{"b":1,"B":2}'], 'JSON'],
  ['objects with data as keys', [`{${Array.from({ length: 300 }, (_, i) => `"k${i}":${i}`).join(',')}}`], 'MAP(VARCHAR, BIGINT)'],
])('JSON values that are %s have a type that holds them', async (_, values, type) => {
  expect(await columnsOf([values.map((value) => `{"a":${value}}\n`).join('')], json)).toEqual([`a ${type}`]);
});

test('keys that differ only in case are columns of their own', async () => {
  const { columns } = await readingOf(['{"userId":1}\n{"userID":"x"}\n'], json);
  expect(columns).toEqual([
    { name: 'userId', type: 'BIGINT' },
    { name: 'userID_1', type: 'VARCHAR', key: 'userID' },
  ]);
});

test('files whose objects are not on lines of their own are not cut', async () => {
  const { columns, uncut } = await readingOf(['{"a":1}\n{"a":2}\n', '[{"a":1},\n{"b":"]"}]', '{\n  "a": 2\n}\n'], json);
  expect([columns.map(({ name }) => name), uncut]).toEqual([
    ['a', 'b'],
    [1, 2],
  ]);
});

test('what is no JSON is refused, with its position', async () => {
  await expect(readingOf(['{"a":1}\n', '{"a":1}\n{"a":x}\n'], json)).rejects.toThrow(/\/in\/1, object 2: .*x/);
});
