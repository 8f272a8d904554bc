import { expect, test } from 'vitest';
import { nameInCopy } from '../../../../../services/fuxi/core/document/copy-task.ts';

test.each([
  ['pangu://local/in/a.txt', '/in/a.txt', 'a.txt'],
  ['pangu://local/in', '/in/deep/a.txt', 'deep/a.txt'],
  ['pangu://local/in/', '/in/a.txt', 'a.txt'],
  ['pangu://local/', '/in/a.txt', 'in/a.txt'],
  ['pangu://local/in/**', '/in/deep/a.txt', 'deep/a.txt'],
  ['pangu://local/in/*/a.txt', '/in/one/a.txt', 'one/a.txt'],
  ['file:///data/{a,b}/c', 'file:///data/b/c', 'b/c'],
  ['file:///data/a\\*b', 'file:///data/a*b', 'a*b'],
  ['file:///data/[1]', 'file:///data/[1]', '[1]'],
  ['file:///data/[1]', 'file:///data/[1]/x', 'x'],
])('of %s, the file %s is copied to %s', (pattern, path, name) => {
  expect(nameInCopy(pattern, path)).toBe(name);
});
