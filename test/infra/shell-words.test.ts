import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { shellWords } from '../../services/base/shell-words.ts';

test('a shell reads a command as it is shown', () => {
  const words = ['echo', 'a b', "it's", '$HOME', '', '*', '--x=1'];
  expect(shellWords(['python3', 'manage.py', 'clearsessions'])).toBe('python3 manage.py clearsessions');
  const { stdout } = spawnSync('sh', ['-c', shellWords(['printf', '%s|', ...words])], { encoding: 'utf8' });
  expect(stdout).toBe(words.map((word) => `${word}|`).join(''));
});
