import { expect, test } from 'vitest';
import type { InputSlice } from '../../../../services/datasets/files/input-files.ts';
import { wholeFiles } from '../../../../services/fuxi/runner/input/whole-files.ts';

async function* pieces(): AsyncGenerator<InputSlice> {
  const piece = (path: string, text: string, first = true): InputSlice => ({
    block: Buffer.from(text),
    start: 0,
    end: text.length,
    path,
    first,
  });
  yield piece('/a', 'one ');
  yield piece('/a', 'two ', false);
  yield piece('/a', 'three', false);
  yield piece('/empty', '');
  yield piece('/b', 'four');
}

test.each([0, 1, 2, 9])('each file is read by itself, also by a program that takes only %d pieces', async (wanted) => {
  const read: Record<string, string> = {};
  for await (const { path, pieces: own } of wholeFiles(pieces())) {
    read[path] = '';
    let left = wanted;
    if (left > 0)
      for await (const { block } of own) {
        read[path] += block;
        if (--left === 0) break;
      }
  }
  const texts = ['one ', 'two ', 'three'].slice(0, wanted).join('');
  expect(read).toEqual({ '/a': texts, '/empty': '', '/b': wanted > 0 ? 'four' : '' });
});
