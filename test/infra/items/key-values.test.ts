import { expect, test } from 'vitest';
import { keyCondition, keyOf } from '../../../infra/cli/ots/key-values.ts';

const KEYS = { partition: [{ name: 'size) OR (x', type: 'S' }], sort: [{ name: 'at', type: 'N' }] } as const;

test('a value has the type of its key, however it looks', () => {
  expect(keyOf(KEYS, ['007', '9007199254740993'])).toEqual({ 'size) OR (x': { S: '007' }, at: { N: '9007199254740993' } });
});

test.each([
  [[], {}, '#k0 = :v0'],
  [['5'], {}, '#k0 = :v0 AND #k1 = :v1'],
  [[], { from: '5' }, '#k0 = :v0 AND #k1 >= :v1'],
  [[], { to: '5' }, '#k0 = :v0 AND #k1 <= :v1'],
  [[], { from: '5', to: '6' }, '#k0 = :v0 AND #k1 BETWEEN :v1 AND :v2'],
])('names and values stay out of the expression: %j %j', (more, range, expression) => {
  expect(keyCondition(KEYS, [':v1 OR 1', ...more], range)).toMatchObject({
    KeyConditionExpression: expression,
    ExpressionAttributeNames: { '#k0': 'size) OR (x' },
    ExpressionAttributeValues: { ':v0': { S: ':v1 OR 1' } },
  });
});

test.each([
  [() => keyOf(KEYS, ['a']), 'give one value for each part of the key: size) OR (x:S at:N'],
  [() => keyOf(KEYS, ['a', '0x10']), 'the key at is a number, and "0x10" is not'],
  [() => keyOf({ partition: [{ name: 'hash', type: 'B' }], sort: [] }, ['ann']), 'the key hash is bytes in base64, and "ann" is not'],
  [() => keyCondition(KEYS, ['a', '1', '2'], {}), 'and perhaps for at:N'],
  [() => keyCondition(KEYS, ['a', '1'], { from: '1' }), 'need a sort key for which no value is given'],
  [() => keyCondition(KEYS, ['a'], { to: '1', prefix: '1' }), 'but not both'],
])('what does not fit the key is refused: %#', (use, message) => {
  expect(use).toThrow(message);
});
