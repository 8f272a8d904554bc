import { afterAll, beforeAll, expect, test } from 'vitest';
import { toJsonValue } from '../../../services/odps/json-value.ts';
import { openPeer, type Peer } from '../../helpers/typed-tables.ts';

let peer: Peer;
beforeAll(async () => {
  peer = await openPeer();
});
afterAll(() => peer.close());

async function jsonOf(value: string): Promise<unknown> {
  const answer = await peer.connection.runAndReadAll(`select ${value}`);
  return toJsonValue(answer.value(0, 0), answer.columnType(0));
}

test.each([
  ["date 'infinity'", 'infinity'],
  ["['-infinity'::timestamp_ns]", ['-infinity']],
  ["{until: 'infinity'::timestamp_s}", { until: 'infinity' }],
  ["{until: date 'infinity'}::variant", { until: 'infinity' }],
  ["date '0001-02-03 (BC)'", '0001-02-03 (BC)'],
  ['0.1::float', 0.1],
  ["'\\x5Cx41'::blob", '\\x5Cx41'],
])('%s is %j', async (value, expected) => {
  expect(await jsonOf(value)).toEqual(expected);
});

test('a field is never left out', () => expect(jsonOf('{__proto__: 1}')).rejects.toThrow('cast it to JSON'));
