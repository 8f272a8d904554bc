import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { beforeAll, describe, expect, it } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { outputLines, resultOf, type TestCluster } from '../../helpers/cluster.ts';

/** For a cluster with one shared directory. */
export const sharedFilesSuite = (cluster: () => TestCluster) =>
  describe('files outside Pangu', () => {
    let test: TestCluster;
    let directory: string;

    beforeAll(async () => {
      test = cluster();
      directory = join(test.cluster.info.sharedDirectories![0]!, newId('data'));
      await mkdir(join(directory, 'in/deep'), { recursive: true });
      await writeFile(join(directory, 'in/a "b".txt'), 'one\ntwo');
      await writeFile(join(directory, 'in/deep/c.gz'), gzipSync('three\n'));
    });

    const run = (program: object, from: string, to: string) =>
      test.submit({
        name: 'files',
        tasks: { only: { run: program } },
        pipes: [
          { source: { filePattern: from }, destination: { accessPoint: 'only:input' } },
          { source: { accessPoint: 'only:output' }, destination: { filePattern: to } },
        ],
      });

    it('are read by a job', async () => {
      const output = `/out/${newId('shared')}`;
      await resultOf(await run({ command: ['cat'] }, `file://${directory}/in`, `pangu://local${output}`));
      expect(await outputLines(test.pangu, output)).toEqual(['one', 'three', 'two']);
    });

    it('are copied to Pangu and back', async () => {
      const there = `pangu://local/${newId('copied')}`;
      await resultOf(await run({ operator: 'copy' }, `file://${directory}/in`, there));
      const { tasks } = await resultOf(await run({ operator: 'copy' }, there, `file://${directory}/back`));
      expect(tasks.only).toMatchObject({ recordsOut: 2 });
      expect((await readdir(join(directory, 'back'), { recursive: true })).sort()).toEqual(['a "b".txt', 'deep', 'deep/c.gz']);
      for (const name of ['a "b".txt', 'deep/c.gz'])
        expect(await readFile(join(directory, 'back', name))).toEqual(await readFile(join(directory, 'in', name)));
    });

    it('are refused outside the directories that the operator allows', async () => {
      const handle = await run({ command: ['cat'] }, 'file:///etc/hosts', `pangu://local/out/${newId('refused')}`);
      await expect(handle.result()).rejects.toMatchObject({
        cause: { type: 'InputNotFound', message: expect.stringContaining('FEITIAN_SHARED_DIRECTORIES') },
      });
    });
  });
