import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { DISK_CHUNK_BYTES, GIB, IMAGES_DIRECTORY, imagePath, MIB } from '../../../services/ecs/contract.ts';
import { layoutOf, listImages, removeImage } from '../../../services/ecs/images.ts';
import { saveDisk } from '../../../services/ecs/save-disk.ts';
import { storeImage } from '../../../services/ecs/store-image.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { bareExt4 } from './disk-layout-samples.ts';

let cluster: PanguCluster;
let pangu: PanguClient;
let directory: string;
beforeAll(async () => {
  cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }], trashRetentionMs: 3_600_000 });
  pangu = cluster.pangu;
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-images-'));
});
beforeEach(() => pangu.rm(IMAGES_DIRECTORY, { recursive: true, force: true, skipTrash: true }));
afterAll(async () => {
  await cluster.stop();
  await rm(directory, { recursive: true });
});

async function local(name: string, bytes: Buffer): Promise<string> {
  await writeFile(join(directory, name), bytes);
  return join(directory, name);
}

/** Its second chunk is all zeros, and it ends within a MiB. */
const disk = bareExt4(33 * MIB + 4096)
  .fill('a', 16 * MIB - 10, 16 * MIB)
  .fill('b', 33 * MIB);
const padded = Buffer.concat([disk], 34 * MIB);

test('an image has the bytes of its disk in whole MiB, and no chunks of zeros', async () => {
  await storeImage(pangu, 'one', await local('disk', disk));
  expect(await pangu.stat(imagePath('one'))).toMatchObject({ kind: 'random', chunkBytes: DISK_CHUNK_BYTES, state: 'closed' });
  expect((await pangu.readFile(imagePath('one'))).equals(padded)).toBe(true);
  expect((await pangu.locate(imagePath('one'))).map(({ offset }) => offset)).toEqual([0, 32 * MIB]);
  expect(await layoutOf(pangu, imagePath('one'))).toEqual({ isBootable: false, root: { offset: 0, bytes: disk.length }, bytes: 34 * MIB });
});

test('of two images with the same name, one is stored', async () => {
  const file = await local('small', bareExt4());
  const ends = await Promise.allSettled([storeImage(pangu, 'same', file), storeImage(pangu, 'same', file)]);
  expect(ends.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { code: 'ImageExists' } }]);
  expect(await listImages(pangu)).toMatchObject([{ name: 'same' }]);
});

test('an image is invisible while it is stored, and leaves nothing if that is interrupted', async () => {
  const stop = new AbortController();
  let during: Promise<unknown> | undefined;
  const onProgress = (): void => {
    during = listImages(pangu);
    stop.abort();
  };
  await expect(storeImage(pangu, 'half', await local('disk', disk), { signal: stop.signal, onProgress })).rejects.toThrow('aborted');
  expect([await during, await listImages(pangu)]).toEqual([[], []]);
});

test('the list names files that are no images, and a removed image is in the trash', async () => {
  expect(await listImages(pangu)).toEqual([]);
  await pangu.writeFile(imagePath('text'), 'hello', { parents: true });
  await pangu.writeFile(imagePath('zeros'), Buffer.alloc(MIB), { kind: 'random' });
  expect((await listImages(pangu)).map(({ problem }) => problem)).toEqual([
    expect.stringContaining('ordinary file'),
    expect.stringContaining('no disk'),
  ]);
  await removeImage(pangu, 'text');
  expect(await pangu.glob('/.trash/**/text')).toHaveLength(1);
  await expect(removeImage(pangu, 'text')).rejects.toMatchObject({ code: 'UnknownImage' });
});

test.each([0, MIB, 17 * MIB])('a disk is saved sparsely from byte %i on', async (offset) => {
  await storeImage(pangu, 'one', await local('disk', disk));
  const file = join(directory, 'saved');
  let reported = 0;
  await saveDisk(pangu, imagePath('one'), file, { offset, onProgress: (bytes) => (reported += bytes) });
  expect((await readFile(file)).equals(padded.subarray(offset))).toBe(true);
  expect(reported).toBe(34 * MIB - offset);
  expect((await stat(file)).blocks * 512).toBeLessThan(MIB);
});

test('a disk is saved only when it is closed, and its holes take no time', async () => {
  const into = await mkdtemp(join(directory, 'into-'));
  const writer = await pangu.open('/large', 'wx', { kind: 'random', chunkBytes: DISK_CHUNK_BYTES });
  await writer.pwrite(500 * GIB, Buffer.from('x'));
  await expect(saveDisk(pangu, '/large', join(into, 'disk'))).rejects.toMatchObject({ code: 'EBUSY' });
  await writer.close();
  await expect(saveDisk(pangu, '/large', join(into, 'disk'), { signal: AbortSignal.abort() })).rejects.toThrow('aborted');
  expect(await readdir(into)).toEqual([]);
  await saveDisk(pangu, '/large', join(into, 'disk'));
  expect(await stat(join(into, 'disk'))).toMatchObject({ size: 500 * GIB + 1, blocks: expect.toSatisfy((blocks) => blocks > 0) });
});
