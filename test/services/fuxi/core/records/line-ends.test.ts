import fc from 'fast-check';
import { expect, test } from 'vitest';
import { LineEnds } from '../../../../../services/fuxi/core/records/line-ends.ts';

test('\\r\\n becomes \\n, wherever the text is cut; any other \\r stays', () => {
  const text = fc.array(fc.constantFrom('\r', '\n', '\r\n', 'a', 'some longer text'), { maxLength: 30 }).map((pieces) => pieces.join(''));
  fc.assert(
    fc.property(text, fc.integer({ min: 1, max: 9 }), (text, blockBytes) => {
      const lineEnds = new LineEnds();
      const bytes = Buffer.from(`${text}.`);
      let read = '';
      for (let at = 0; at < bytes.length; at += blockBytes)
        read += Buffer.from(lineEnds.feed(bytes.subarray(at, at + blockBytes))).toString();
      expect(read).toBe(`${text}.`.replaceAll('\r\n', '\n'));
    }),
  );
});
