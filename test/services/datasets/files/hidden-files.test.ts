import { expect, test } from 'vitest';
import { hiddenFileTest } from '../../../../services/datasets/files/hidden-files.ts';

test.each([
  ['marks and checksums of Spark', '/t', ['/t/_SUCCESS', '/t/.part-0.crc', '/t/._SUCCESS.crc'], ['/t/part-0', '/t/a_b.csv']],
  ['what a Mac adds', 'oss://b/t/', ['oss://b/t/._a.csv', 'oss://b/t/.DS_Store', 'oss://b/t/__MACOSX/a.csv'], ['oss://b/t/a.csv']],
  ['what a job has not finished', 'file:///t/**', ['file:///t/_temporary/0/part-0', 'file:///t/a.csv._COPYING_'], ['file:///t/x/part-0']],
  [
    'tables of changes, but no partitions',
    '/t/**',
    ['/t/_delta_log/0.json', '/t/.hive-staging/a'],
    ['/t/_year=2024/part-0', '/t/_n=1/_m=2/a'],
  ],
  ['all that the pattern does not name', '/t/_*', ['/t/_logs/.a'], ['/t/_logs/a', '/t/_SUCCESS']],
  ['nothing of a named directory', '/home/.cache/_x', ['/home/.cache/_x/.a'], ['/home/.cache/_x', '/home/.cache/_x/a']],
  ['nothing that is named in braces', '/t/{part-*,_extra}', ['/t/_SUCCESS'], ['/t/_extra', '/t/part-0']],
  ['nothing that is named with a backslash', '/t/\\.*', ['/t/_a'], ['/t/.a']],
  ['nothing of a directory whose name is no pattern', '/t/_[1', ['/t/_[1/_a'], ['/t/_[1/a']],
])('hidden are %s', (_, pattern, hidden, input) => {
  const isHidden = hiddenFileTest(pattern);
  expect([...hidden, ...input].filter(isHidden)).toEqual(hidden);
});
