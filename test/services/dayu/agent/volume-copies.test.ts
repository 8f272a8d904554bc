import { randomBytes } from 'node:crypto';
import { chmod, mkdir, mkdtemp, readFile, readlink, rename, rm, symlink, truncate, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { copyVolume } from '../../../../services/dayu/agent/copy-volume.ts';
import { readVolumeCopy, removeOldCopies } from '../../../../services/dayu/agent/last-copy.ts';
import { restoreVolume } from '../../../../services/dayu/agent/restore-volume.ts';
import { scanVolume, VOLUME_BYTES_MAX } from '../../../../services/dayu/agent/scan-volume.ts';
import { type Manifest, NO_COPY } from '../../../../services/dayu/core/volume-copy.ts';
import { type PanguCluster, startPanguCluster } from '../../../helpers/pangu-cluster.ts';

const MIB = 1024 * 1024;
const signal = new AbortController().signal;
let cluster: PanguCluster;
let root: string;
let directory: string;
let tests = 0;
let to: string;

beforeAll(async () => {
  cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }] });
  root = await mkdtemp(join(tmpdir(), 'feitian-test-volumes-'));
});
beforeEach(async () => {
  directory = join(root, `volume-${++tests}`);
  to = `/copies/${tests}`;
  await mkdir(directory);
});
afterAll(async () => {
  await cluster?.stop();
  await rm(root, { recursive: true, force: true });
});

const copy = (name: string, previous: Manifest = NO_COPY) => copyVolume({ pangu: cluster.pangu, directory, to, previous, name, signal });
async function restore(manifest: Manifest): Promise<string> {
  const into = `${directory}.restored`;
  await rm(into, { recursive: true, force: true });
  await restoreVolume({ pangu: cluster.pangu, from: to, manifest, directory: into, signal });
  return into;
}
const packBytes = async (name: string): Promise<number> => (await cluster.pangu.stat(`${to}/${name}.pack`)).size;
const filesInPangu = async (): Promise<string[]> => {
  const names: string[] = [];
  for await (const { path } of cluster.pangu.readdir(to)) names.push(path.slice(to.length + 1));
  return names;
};

test('a copy brings back files, directories, links, rights and times', async () => {
  const large = randomBytes(3 * MIB + 17);
  await mkdir(join(directory, 'a/empty'), { recursive: true });
  await writeFile(join(directory, 'a/large'), large);
  await writeFile(join(directory, 'a/none'), '');
  await writeFile(join(directory, '飞天 "x"'), 'text');
  await writeFile(join(directory, 'program'), '#!/bin/sh', { mode: 0o700 });
  await utimes(join(directory, 'program'), new Date(1_000_000_000_000), new Date(1_000_000_000_000));
  await symlink('../outside', join(directory, 'link'));
  await chmod(join(directory, 'a'), 0o550);
  const { manifest, isNew } = await copy('1');
  expect(isNew).toBe(true);
  const into = await restore(manifest);
  const restored = await scanVolume(into);
  const plain = (entries: typeof restored) =>
    entries.map((entry) => ({ ...entry, changedAtMs: 0 })).sort((a, b) => (a.path < b.path ? -1 : 1));
  expect(plain(restored)).toEqual(plain(await scanVolume(directory)));
  expect(restored).toHaveLength(7);
  expect((await readFile(join(into, 'a/large'))).equals(large)).toBe(true);
  expect(await readFile(join(into, '飞天 "x"'), 'utf8')).toBe('text');
  expect(await readlink(join(into, 'link'))).toBe('../outside');
  for (const path of [directory, into]) await chmod(join(path, 'a'), 0o750);
});

test('only blocks that changed are sent again, and nothing if nothing changed', async () => {
  const database = join(directory, 'database');
  const content = randomBytes(8 * MIB);
  await writeFile(database, content);
  await writeFile(join(directory, 'other'), randomBytes(MIB));
  const first = await copy('1');
  expect(await packBytes('1')).toBe(9 * MIB);
  expect((await copy('2', first.manifest)).isNew).toBe(false);

  content.fill(1, 5 * MIB, 5 * MIB + 10);
  await writeFile(database, content);
  await rename(join(directory, 'other'), join(directory, 'renamed'));
  const second = await copy('3', first.manifest);
  expect([second.isNew, await packBytes('3')]).toEqual([true, MIB]);
  const into = await restore(second.manifest);
  expect((await readFile(join(into, 'database'))).equals(content)).toBe(true);

  // Whoever begins with a restored copy need not send it again.
  directory = into;
  const third = await copy('4', second.manifest);
  expect([third.isNew, third.manifest.packs]).toEqual([false, second.manifest.packs]);
});

test('files that no copy needs are removed, but those of the copy before stay, and newer ones too', async () => {
  const write = (): Promise<void> => writeFile(join(directory, 'file'), randomBytes(100));
  let before: { name: string; manifest: Manifest } | undefined;
  for (const name of ['1', '2', '3']) {
    await write();
    const last = { name, manifest: (await copy(name, before?.manifest)).manifest };
    if (name === '3') await cluster.pangu.writeFile(`${to}/4.json`, 'of another node');
    await removeOldCopies(cluster.pangu, to, last, before);
    before = last;
  }
  expect(await filesInPangu()).toEqual(['2.json', '2.pack', '3.json', '3.pack', '4.json']);
});

test('a copy that is named but missing is replaced by the newest that is there', async () => {
  await writeFile(join(directory, 'file'), 'x');
  const { manifest } = await copy('1');
  expect(await readVolumeCopy(cluster.pangu, to, '2')).toEqual({ name: '1', manifest });
  expect(await readVolumeCopy(cluster.pangu, '/copies/none', '1')).toBeUndefined();
});

test('a volume whose disk is gone is not copied as an empty one', async () => {
  await rm(directory, { recursive: true });
  await expect(copy('1')).rejects.toMatchObject({ code: 'ENOENT' });
});

test('a volume that is too large is refused before anything is sent', async () => {
  await writeFile(join(directory, 'sparse'), '');
  await truncate(join(directory, 'sparse'), VOLUME_BYTES_MAX + 1);
  await expect(copy('1')).rejects.toMatchObject({
    code: 'StorageFailed',
    message: 'StorageFailed: the volume cannot be copied: it has more than 8 GiB',
  });
  await expect(filesInPangu()).rejects.toMatchObject({ code: 'ENOENT' });
});
