import { expect, test } from 'vitest';
import { readPairs } from '../../../../../services/fuxi/core/records/quoted-pairs.ts';

const TEXT = 'a\t1\n"b\t""x"""\t"two\nlines"\nonly\n""\t\n"é"\t"""\n"\n';
const PAIRS = [
  ['a', '1'],
  ['b\t"x"', 'two\nlines'],
  ['only', ''],
  ['', ''],
  ['é', '"\n'],
];

test('records are read whole, wherever a block ends', () => {
  const text = Buffer.from(TEXT);
  for (let cut = 0; cut <= text.length; cut++) {
    const pairs: string[][] = [];
    const read = (block: Buffer): number =>
      readPairs(block, (bytes, keyStart, keyEnd, valueStart, valueEnd) =>
        pairs.push([String(bytes.subarray(keyStart, keyEnd)), String(bytes.subarray(valueStart, valueEnd))]),
      );
    const first = Buffer.from(text.subarray(0, cut));
    const rest = first.subarray(read(first));
    const second = Buffer.concat([rest, text.subarray(cut)]);
    expect(read(second)).toBe(second.length);
    expect(pairs).toEqual(PAIRS);
  }
});
