import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { RandomStore } from '../../../../../services/pangu/chunk/random/random-store.ts';
import { canHoldStamp } from '../../../../../services/pangu/core/random-journal.ts';

const CHUNK = 'c-0123456789abcdef';
const BLOCKS_WITHOUT_ROOM = 111;

async function newStore() {
  const root = mkdtempSync(join(tmpdir(), 'feitian-test-stamps-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const store = await RandomStore.open(join(root, 'store'));
  await store.make(CHUNK, 1024 * 1024, 1);
  const write = (stamp: number, blocks: number): Promise<number> =>
    store.write(CHUNK, { version: 1, stamp, offset: 0, bytes: Buffer.alloc(blocks * 4096, 1), durable: true });
  return { root, store, write };
}

async function stampIn(path: string): Promise<number> {
  const store = await RandomStore.open(path);
  return (await store.sums(CHUNK).finally(() => store.close())).stamp;
}

it.each([0, 1, BLOCKS_WITHOUT_ROOM])('the stamp of a write of %i blocks survives a crash and a checkpoint', async (blocks) => {
  expect(canHoldStamp(CHUNK, blocks)).toBe(blocks !== BLOCKS_WITHOUT_ROOM);
  const { root, store, write } = await newStore();
  await write(2 ** 40, blocks);
  cpSync(store.path, join(root, 'crashed'), { recursive: true });
  await store.close();
  expect([await stampIn(join(root, 'crashed')), await stampIn(store.path)]).toEqual([2 ** 40, 2 ** 40]);
});

it('a write that was overtaken learns it, and a request for a higher stamp is refused', async () => {
  const { store, write } = await newStore();
  expect([await write(9, 1), await write(8, 1)]).toEqual([1, 9]);
  const read = (stampMin: number) => store.read(CHUNK, { version: 1, stampMin, offset: 0, length: 1 });
  expect([...(await read(9))]).toEqual([1]);
  await expect(read(10)).rejects.toMatchObject({ code: 'StaleVersion' });
  await store.close();
});
