import { expect, test } from 'vitest';
import { formatItem, losesTypes, parseItem } from '../../../infra/cli/ots/plain-json.ts';
import { UsageError } from '../../../infra/terminal/action.ts';

test.each(['9007199254740993', '-12345678901234567890123456789012345678', '0.10000000000000000000000000000000000001', '1E+125', '0'])(
  'the number %s is read and written with all its digits',
  async (number) => {
    const item = await parseItem(`{"n": ${number}}`, false);
    expect(item).toEqual({ n: { N: number } });
    expect(formatItem(item, false)).toBe(`{"n":${number}}`);
  },
);

test('plain JSON gets its types, and digits and quotes in a string stay text', async () => {
  const text = String.raw`{"1":"2","N":"a \"5\" \\","list":[true,false,null,"",-1.5,{}],"S":{"N":"7"}}`;
  const item = await parseItem(text, false);
  expect(item).toEqual({
    1: { S: '2' },
    N: { S: 'a "5" \\' },
    list: { L: [{ BOOL: true }, { BOOL: false }, { NULL: true }, { S: '' }, { N: '-1.5' }, { M: {} }] },
    S: { M: { N: { S: '7' } } },
  });
  expect([formatItem(item, false), losesTypes({ M: item })]).toEqual([text, false]);
});

test('an attribute can have any name, and a string can fill an item', async () => {
  const text = `{"__proto__":{"constructor":1},"long":${JSON.stringify('a"'.repeat(200_000))}}`;
  expect(formatItem(await parseItem(text, false), false)).toBe(text);
});

test('no control character reaches the terminal, and the line is JSON all the same', () => {
  const text = '\x1b[2J\x9b1m\x7f\n';
  for (const isTyped of [false, true]) expect(formatItem({ [text]: { S: text } }, isTyped)).not.toMatch(/\p{Cc}/u);
  expect(JSON.parse(formatItem({ [text]: { S: text } }, false))).toEqual({ [text]: text });
});

test('sets and bytes have no type in plain JSON, and keep it in typed JSON', async () => {
  const item = { in: { L: [{ NS: ['9007199254740993'] }, { SS: ['a'] }, { B: '' }] } };
  expect([formatItem(item, false), losesTypes({ M: item })]).toEqual(['{"in":[[9007199254740993],["a"],""]}', true]);
  expect(await parseItem(formatItem(item, true), true)).toEqual(item);
});

test.each(['', '[{}]', '5', 'null', '{"a": 01}', '{"a": 1} {"a": 2}', '{"a": 1, "a": 2}'])('%j is not an item', async (text) => {
  await expect(parseItem(text, false)).rejects.toThrow(UsageError);
});
