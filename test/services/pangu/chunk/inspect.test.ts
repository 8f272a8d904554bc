import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { ChunkStore } from '../../../../services/pangu/chunk/chunk-store.ts';
import type { ChunkServerContext } from '../../../../services/pangu/chunk/context.ts';
import { type DiskCalls, nodeDisk } from '../../../../services/pangu/chunk/disk.ts';
import { moveChunk } from '../../../../services/pangu/chunk/disks/move-chunk.ts';
import { inspect } from '../../../../services/pangu/chunk/ops/inspect.ts';
import { RandomStore } from '../../../../services/pangu/chunk/random/random-store.ts';
import { BLOCK_BYTES } from '../../../../services/pangu/contract.ts';
import { crcsOf } from '../../../../services/pangu/core/blocks.ts';
import { randomDataOffset } from '../../../../services/pangu/core/random-format.ts';
import { crc } from '../../../../services/pangu/crc.ts';

const CAPACITY = 16 * BLOCK_BYTES;
const LENGTH = BLOCK_BYTES + 77;

let directory: string;
let store: ChunkStore;
let random: RandomStore;
/** Files opened through the store so far, and how many of them are open now. */
let opened: { total: number; now: number };

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'feitian-test-inspect-'));
  await start();
});
afterEach(async () => {
  await stop();
  rmSync(directory, { recursive: true, force: true });
});

async function start(names = ['a', 'b']): Promise<void> {
  opened = { total: 0, now: 0 };
  const calls: DiskCalls = {
    ...nodeDisk,
    openFile: async (path, flags) => {
      const fd = await nodeDisk.openFile(path, flags);
      opened.total++;
      opened.now++;
      return fd;
    },
    closeFile: (fd) => {
      opened.now--;
      nodeDisk.closeFile(fd);
    },
  };
  const disks = names.map((name) => join(directory, name));
  store = await ChunkStore.open({
    node: 'n1',
    cluster: 'test',
    dataDir: join(directory, `data-of-${names.join('-')}`),
    disks,
    log: silentLogger,
    calls,
  });
  random = await RandomStore.open(join(directory, 'random'));
}

async function stop(): Promise<void> {
  await store.close();
  await random.close();
}

async function restart(): Promise<void> {
  await stop();
  await start();
}

function write(chunk: string, finish: 'sync' | 'seal' = 'seal'): Promise<void> {
  const bytes = randomBytes(LENGTH);
  return store.useOrCreate(chunk, CAPACITY, true, (file) => file.append(0, bytes, crcsOf(bytes, 0, crc), finish, true));
}

const fileOf = async (chunk: string): Promise<string> => (await store.disks.find(chunk))[0]!.pathOf(chunk);

/** Codes of what is wrong, by chunk. */
async function problems(lengths: Record<string, number>, randomChunks: string[] = []): Promise<Record<string, string>> {
  const context = { node: 'n1', store, random } as unknown as ChunkServerContext;
  const chunks = Object.entries(lengths).map(([chunk, length]) => ({ chunk, length }));
  const asked = { node: 'n1', chunks, randomChunks: randomChunks.map((chunk) => ({ chunk, capacityBytes: CAPACITY })) };
  const found = await inspect(context, asked, { signal: new AbortController().signal });
  return Object.fromEntries(found.problems.map(({ chunk, code }) => [chunk, code]));
}

describe('a chunk server that inspects its replicas', () => {
  it.each(['open', 'closed'])('finds files that are missing or too short while they are %s', async (state) => {
    for (const chunk of ['c-good', 'c-gone', 'c-cut', 'c-short']) await write(chunk);
    await write('c-growing', 'sync');
    if (state === 'closed') await restart();
    rmSync(await fileOf('c-gone'));
    truncateSync(await fileOf('c-cut'), 5_000 + BLOCK_BYTES);
    const lengths = { 'c-good': LENGTH, 'c-gone': LENGTH, 'c-cut': LENGTH, 'c-short': LENGTH + 1, 'c-growing': 10, 'c-never': 1 };
    expect(await problems(lengths)).toEqual({ 'c-gone': 'NoChunk', 'c-cut': 'BadRange', 'c-short': 'BadRange', 'c-never': 'NoChunk' });
  });

  it('finds a header that is damaged', async () => {
    await write('c-1');
    await restart();
    truncateSync(await fileOf('c-1'), 100);
    expect(await problems({ 'c-1': LENGTH })).toEqual({ 'c-1': 'BadChecksum' });
  });

  it('opens no file of a chunk that is open, and keeps no other one open', async () => {
    await write('c-open');
    await write('c-closed');
    await restart();
    await store.use('c-open', async () => {});
    const before = { ...opened };
    expect(await problems({ 'c-open': LENGTH })).toEqual({});
    expect(opened).toEqual(before);
    expect(await problems({ 'c-closed': LENGTH })).toEqual({});
    expect(opened).toEqual({ total: before.total + 1, now: before.now });
  });

  it('finds a chunk that moves between disks all the time', async () => {
    await write('c-1');
    let moves = 0;
    let isDone = false;
    const moving = (async () => {
      while (!isDone) {
        const [from] = await store.disks.find('c-1');
        const to = store.disks.all.find((disk) => disk !== from)!;
        if ((await moveChunk(store, 'c-1', to, { bytesMax: 1e9, pace: { take: async () => {} } })) === 'moved') moves++;
      }
    })();
    const found: Record<string, string>[] = [];
    while (moves < 20) found.push(await problems({ 'c-1': LENGTH }));
    isDone = true;
    await moving;
    expect(found.filter((each) => Object.keys(each).length > 0)).toEqual([]);
  });

  it.each([[['a', 'b']], [['c']]])('finds chunks that wait in quarantine, on disks %s', async (disks) => {
    await stop();
    await start(disks);
    await write('c-1');
    await random.make('r-1', CAPACITY, 1);
    expect(await store.moveToQuarantine('c-1')).toBe(true);
    expect(await random.moveToQuarantine('r-1', Date.now())).toBe(true);
    expect(await problems({ 'c-1': LENGTH }, ['r-1'])).toEqual({});
  });

  it('checks chunks of random files by their own headers', async () => {
    for (const chunk of ['r-good', 'r-gone', 'r-cut', 'r-empty']) await random.make(chunk, CAPACITY, 1);
    for (const chunk of ['r-good', 'r-gone', 'r-cut'])
      await random.write(chunk, { version: 1, offset: 0, bytes: randomBytes(BLOCK_BYTES), durable: true });
    // Zeros are not written to the file, so it ends before them.
    await random.write('r-good', { version: 1, offset: 4 * BLOCK_BYTES, bytes: Buffer.alloc(10), durable: true });
    const all = ['r-good', 'r-gone', 'r-cut', 'r-empty'];
    // Their data is in the journal, and they have no files yet.
    expect(await problems({}, all)).toEqual({});
    await restart();
    expect(await problems({}, all)).toEqual({});
    rmSync(join(directory, 'random/chunks/r-gone'));
    truncateSync(join(directory, 'random/chunks/r-cut'), randomDataOffset(CAPACITY) + 100);
    const expected = { 'r-gone': 'NoChunk', 'r-cut': 'BadRange', 'r-never': 'NoChunk' };
    expect(await problems({}, [...all, 'r-never'])).toEqual(expected);
    for (const chunk of ['r-good', 'r-cut']) await random.assertCurrent(chunk, { version: 1 }); // opens them
    expect(await problems({}, [...all, 'r-never'])).toEqual(expected);
  });
});
