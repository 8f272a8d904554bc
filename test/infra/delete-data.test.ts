import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { checkUsableForCluster } from '../../infra/cluster/directory-contents.ts';
import { keepOutOfGit } from '../../infra/cluster/ignore-file.ts';
import { deleteClusterData, startCluster } from '../../infra/cluster/launch.ts';
import { clusterLayoutOf } from '../../infra/directory/layout.ts';
import { systemClock } from '../../services/base/clock.ts';
import { acquireLock } from '../../services/base/file-lock.ts';
import { nodeDisk } from '../../services/pangu/chunk/disk.ts';
import { ChunkDisk } from '../../services/pangu/chunk/disks/chunk-disk.ts';
import { findDisks } from '../../services/pangu/chunk/disks/find-disks.ts';
import { makeIdentity } from '../../services/pangu/chunk/disks/identity.ts';
import { lacksMounts } from '../helpers/requirements.ts';
import { mountSmallDisk, unmountDisk } from '../helpers/small-disks.ts';

let dir: string;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'feitian-test-delete-'));
});
afterEach(() => rm(dir, { recursive: true, force: true }));

const put = async (...names: string[]): Promise<void> => {
  for (const name of names) {
    await mkdir(join(dir, name), { recursive: true });
    await writeFile(join(dir, name, 'file'), 'mine');
  }
};

test('a directory that never held a cluster is left as it is, whatever it holds', async () => {
  await put('src', 'logs');
  await expect(deleteClusterData(dir)).rejects.toMatchObject({ code: 'NotRunning', message: expect.stringMatching(/has no cluster/) });
  await expect(deleteClusterData(join(dir, 'src', 'file'))).rejects.toMatchObject({ code: 'NotRunning' });
  expect((await readdir(dir, { recursive: true })).sort()).toEqual(['logs', 'logs/file', 'src', 'src/file']);
});

test('and no cluster begins there', async () => {
  await put('src');
  await expect(startCluster({ dir })).rejects.toMatchObject({ code: 'BadConfig', message: expect.stringMatching(/such as src/) });
  expect(await readdir(dir)).toEqual(['src']);
});

test('one does begin beside what other commands made before the first `up`, and after a start that failed early', async () => {
  await put('keys/users', 'copies');
  expect(await checkUsableForCluster(dir)).toMatchObject({ hasCluster: false });
  await mkdir(join(dir, 'logs'));
  await writeFile(join(dir, 'logs', 'launcher.log'), '');
  await writeFile(join(dir, 'keys', 'issuer.pem'), '');
  expect(await checkUsableForCluster(dir)).toMatchObject({ hasCluster: true });
});

test('what somebody put beside a cluster outlives it', async () => {
  await put('nodes', 'postgres', 'notes');
  await writeFile(join(dir, 'nuwa.json'), '[]');
  expect(await deleteClusterData(dir)).toEqual(['notes']);
  expect(await readdir(dir)).toEqual(['notes']);
  await rm(join(dir, 'notes'), { recursive: true });
  await writeFile(join(dir, 'nuwa.json'), '[]');
  expect(await deleteClusterData(dir)).toEqual([]);
  await expect(readdir(dir)).rejects.toMatchObject({ code: 'ENOENT' });
});

test('the file that keeps a cluster out of git goes with it, one of the project stays', async () => {
  await put('nodes', 'notes');
  await writeFile(join(dir, 'nuwa.json'), '[]');
  await keepOutOfGit(dir);
  expect(await readFile(join(dir, '.gitignore'), 'utf8')).toMatch(/^\*$/m);
  expect(await deleteClusterData(dir)).toEqual(['notes']);
  expect(await readdir(dir)).toEqual(['notes']);

  await writeFile(join(dir, 'nuwa.json'), '[]');
  await writeFile(join(dir, '.gitignore'), 'dist/');
  await keepOutOfGit(dir);
  expect(await deleteClusterData(dir)).toEqual(['.gitignore', 'notes']);
  expect(await readFile(join(dir, '.gitignore'), 'utf8')).toBe('dist/');
});

test('disks elsewhere are emptied too, and one that another cluster has taken stays as it is', async () => {
  await writeFile(join(dir, 'nuwa.json'), '[]');
  const disks = [join(dir, '..', `${basename(dir)}-a`), join(dir, '..', `${basename(dir)}-b`)];
  const place = { node: 'node-1', cluster: 'local', dataDir: join(dir, 'nodes', 'node-1', 'pangu-chunk') };
  try {
    for (const { id, path } of await findDisks({ ...place, disks: disks.map((disk) => join(disk, 'node-1')) })) {
      const disk = await ChunkDisk.open({ id, path, retiring: false, calls: nodeDisk, clock: systemClock, onFailed: () => {} });
      await writeFile(disk.pathOf('chunk'), 'data');
      await disk.setStorageMark({ id: 'storage', generation: 1, atMs: 0 });
    }
    await writeFile(join(disks[0]!, 'notes'), 'mine');
    await makeIdentity(join(disks[1]!, 'node-1'), { node: 'node-1', cluster: 'other' });
    const ofOther = await readdir(disks[1]!, { recursive: true });
    expect(await deleteClusterData(dir)).toEqual([]);
    expect(await readdir(disks[0]!)).toEqual(['notes']);
    expect(await readdir(disks[1]!, { recursive: true })).toEqual(ofOther);
  } finally {
    for (const disk of disks) await rm(disk, { recursive: true, force: true });
  }
});

test.skipIf(lacksMounts())(
  'a directory that is a disk stays as an empty one, with its lost+found, and a cluster can begin there',
  async () => {
    const mounts = [dir, join(dir, 'postgres'), join(dir, 'nodes', 'node-1')];
    for (const mount of mounts) {
      mountSmallDisk(mount, 1);
      await mkdir(join(mount, 'lost+found'));
    }
    try {
      expect(await checkUsableForCluster(dir)).toMatchObject({ hasCluster: false, others: [] });
      await put('keys', 'postgres/base', 'nodes/node-1/pangu-chunk', 'nodes/node-2');
      await writeFile(join(dir, 'nuwa.json'), '[]');
      expect(await deleteClusterData(dir)).toEqual([]);
      const left = ['lost+found', 'nodes', 'nodes/node-1', 'nodes/node-1/lost+found', 'postgres', 'postgres/lost+found'];
      expect((await readdir(dir, { recursive: true })).sort()).toEqual(left);
      expect(await checkUsableForCluster(dir)).toMatchObject({ hasCluster: false, others: [] });
    } finally {
      for (const mount of mounts.reverse()) unmountDisk(mount);
    }
  },
);

test("two deletions at once do not get in each other's way, nor in that of a start", async () => {
  await put('nodes', 'keys');
  await writeFile(join(dir, 'nuwa.json'), '[]');
  const outcomes = await Promise.allSettled([deleteClusterData(dir), deleteClusterData(dir)]);
  expect(outcomes.some(({ status }) => status === 'fulfilled')).toBe(true);
  await expect(readdir(dir)).rejects.toMatchObject({ code: 'ENOENT' });

  await put('nodes');
  await writeFile(join(dir, 'nuwa.json'), '[]');
  expect(await acquireLock(clusterLayoutOf(dir).lockFile)).toEqual({ acquired: true });
  await expect(deleteClusterData(dir)).rejects.toMatchObject({ code: 'Leftovers' });
  expect(await readdir(dir)).toContain('nodes');
});
