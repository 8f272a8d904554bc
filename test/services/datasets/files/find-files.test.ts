import { afterAll, beforeAll, expect, test } from 'vitest';
import { findFiles } from '../../../../services/datasets/files/find-files.ts';
import { type PanguCluster, startPanguCluster } from '../../../helpers/pangu-cluster.ts';

let cluster: PanguCluster;
beforeAll(async () => {
  cluster = await startPanguCluster();
  for (const path of ['/in/a', '/in/b', '/in/deep/c', '/in/[a]', '/in [1]/x', '/in 1/y'])
    await cluster.pangu.writeFile(path, 'x', { parents: true });
  await cluster.pangu.mkdir('/empty');
});
afterAll(() => cluster?.stop());

test.each([
  ['a file', '/in/a', ['/in/a']],
  ['a directory, with all below it', '/in', ['/in/[a]', '/in/a', '/in/b', '/in/deep/c']],
  ['a directory with a slash behind it', 'pangu://test/in/deep/', ['/in/deep/c']],
  ['a file whose name could be a pattern', '/in/[a]', ['/in/[a]']],
  ['a directory whose name could be a pattern', '/in [1]', ['/in [1]/x']],
  ['what matches a pattern', '/in/?', ['/in/a', '/in/b']],
  ['nothing', '/none', []],
  ['nothing in an empty directory', '/empty/', []],
])('a job names %s', async (_, pattern, paths) => {
  expect((await findFiles(cluster.pangu, pattern)).map(({ path }) => path)).toEqual(paths);
});
