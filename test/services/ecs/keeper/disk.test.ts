import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { DISK_CHUNK_BYTES } from '../../../../services/ecs/contract.ts';
import { Disk } from '../../../../services/ecs/keeper/disk.ts';
import type { PanguClient } from '../../../../services/pangu/contract.ts';
import { type PanguCluster, startPanguCluster } from '../../../helpers/pangu-cluster.ts';

const BYTES = 1 << 20;
let cluster: PanguCluster;
beforeAll(async () => {
  cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }] });
});
afterAll(() => cluster.stop());

/** A file, and keepers that take turns with it. */
async function newDisk(path: string) {
  await (await cluster.pangu.open(path, 'wx', { kind: 'random', replicas: 1, chunkBytes: 65_536 })).close();
  const record = { owner: '' };
  const keeper = (name: string) => {
    const clients: PanguClient[] = [];
    const connect = (): PanguClient => clients[clients.push(cluster.clientOn()) - 1]!;
    const disk = new Disk({ path, connect, isOwner: async () => record.owner === name, onRequest() {}, log: silentLogger });
    onTestFinished(() => disk.close());
    return {
      disk,
      take(): Promise<number> {
        record.owner = name;
        return disk.acquire().then(() => disk.growTo(BYTES));
      },
      /** As when its session in Nuwa has expired. */
      async loseLease(): Promise<void> {
        await clients.at(-1)!.close();
        await expect.poll(async () => (await cluster.pangu.stat(path)).state).toBe('closed');
      },
    };
  };
  return { keeper, start: async () => (await cluster.pangu.readFile(path)).toString('latin1', 0, 3) };
}

test('a second keeper waits until the first one has let go', async () => {
  const { keeper, start } = await newDisk('/turns');
  const [a, b] = [keeper('a'), keeper('b')];
  await a.take();
  const taken = b.take();
  await expect.poll(() => b.disk.wait?.why).toContain('EBUSY');
  await a.disk.write(0, Buffer.from('one'));
  await a.disk.release();
  await taken;
  expect(b.disk.wait).toBeUndefined();
  expect((await b.disk.read(0, 3)).toString()).toBe('one');
  await b.disk.write(0, Buffer.from('two'));
  expect(await start()).toBe('two');
});

test('a keeper that was cut off never writes again after another one has, also when the file is free', async () => {
  const { keeper, start } = await newDisk('/taken');
  const [a, b] = [keeper('a'), keeper('b')];
  await a.take();
  await a.disk.write(0, Buffer.from('old'));
  await a.loseLease();
  await b.take();
  await b.disk.write(0, Buffer.from('new'));
  await b.disk.close();
  await expect(a.disk.write(0, Buffer.from('bad'))).rejects.toThrow('another keeper has taken over the disk');
  expect(a.disk.ended.aborted).toBe(true);
  expect(await start()).toBe('new');
});

test('a keeper that was cut off goes on if it is still the owner', async () => {
  const { keeper, start } = await newDisk('/kept');
  const a = keeper('a');
  await a.take();
  await a.disk.write(0, Buffer.from('old'));
  await a.loseLease();
  await a.disk.write(0, Buffer.from('new'));
  expect(await start()).toBe('new');
});

test('requests wait while the only replica is away, longer than Pangu would, and then succeed', async () => {
  const { keeper, start } = await newDisk('/outage');
  const a = keeper('a');
  await a.take();
  await a.disk.write(0, Buffer.from('old'));
  await cluster.killChunkServer('n1');
  const requests = Promise.all([a.disk.write(0, Buffer.from('new')), a.disk.read(4_096, 2)]);
  await expect.poll(() => a.disk.wait?.why).toContain('EIO');
  await cluster.startChunkServer('n1');
  expect((await requests)[1]).toEqual(Buffer.alloc(2));
  expect([await start(), a.disk.wait]).toEqual(['new', undefined]);
});

test('growing waits at a quota until there is space, and never shrinks', async () => {
  await cluster.pangu.mkdir('/small');
  await cluster.pangu.setQuota('/small', { bytes: 2 * BYTES });
  const a = (await newDisk('/small/disk')).keeper('a');
  await a.take();
  const grown = a.disk.growTo(3 * BYTES);
  await expect.poll(() => a.disk.wait?.why).toContain('EDQUOT');
  await cluster.pangu.setQuota('/small', null);
  await grown;
  expect(await a.disk.growTo(BYTES)).toBe(3 * BYTES);
  await a.disk.close();
  expect((await cluster.pangu.stat('/small/disk')).size).toBe(3 * BYTES);
});

test('a guest that arrives can read while another one writes', async () => {
  const { keeper } = await newDisk('/arrival');
  const a = keeper('a');
  await a.take();
  await a.disk.write(BYTES - 1, Buffer.of(7));
  expect(await keeper('b').disk.read(BYTES - 1, 3)).toEqual(Buffer.of(7, 0, 0));
});

test('a trim frees the chunks within its range, zeroes the rest of it, and creates no chunk', async () => {
  const [path, CHUNK] = ['/trimmed', DISK_CHUNK_BYTES];
  await (await cluster.pangu.open(path, 'wx', { kind: 'random', replicas: 1, chunkBytes: CHUNK })).close();
  const disk = new Disk({ path, connect: () => cluster.clientOn(), isOwner: async () => true, onRequest() {}, log: silentLogger });
  onTestFinished(() => disk.close());
  await disk.acquire();
  await disk.growTo(5 * CHUNK);
  const places = [CHUNK - 8, CHUNK - 4, CHUNK, 2 * CHUNK - 4, 2 * CHUNK, 2 * CHUNK + 4];
  for (const position of places) await disk.write(position, Buffer.from('data'));
  const contents = () => Promise.all(places.map(async (position) => (await disk.read(position, 4)).toString().replaceAll('\0', '.')));

  await disk.trim(CHUNK - 4, CHUNK + 8);
  await disk.trim(3 * CHUNK + 512, 10 * CHUNK);
  expect(await contents()).toEqual(['data', '....', '....', '....', '....', 'data']);
  expect((await cluster.pangu.locate(path)).map(({ offset }) => offset / CHUNK)).toEqual([0, 2]);

  await disk.write(CHUNK, Buffer.from('anew'));
  expect(await contents()).toEqual(['data', '....', 'anew', '....', '....', 'data']);
});
