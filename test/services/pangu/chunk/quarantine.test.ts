import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { ChunkStore } from '../../../../services/pangu/chunk/chunk-store.ts';
import { Quarantine } from '../../../../services/pangu/chunk/disks/quarantine.ts';
import { RandomStore } from '../../../../services/pangu/chunk/random/random-store.ts';
import { BLOCK_BYTES } from '../../../../services/pangu/contract.ts';
import { crcsOf } from '../../../../services/pangu/core/blocks.ts';
import { crc } from '../../../../services/pangu/crc.ts';
import { ManualClock } from '../../../helpers/manual-clock.ts';

const DAY_MS = 24 * 3600_000;
const NOON_MS = Date.parse('2026-03-10T12:00:00Z');

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'feitian-test-quarantine-'));
  mkdirSync(join(directory, 'chunks'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const put = (chunk: string, bytes = 10): void => writeFileSync(join(directory, 'chunks', chunk), randomBytes(bytes));
const waiting = async (quarantine: Quarantine): Promise<string[]> => {
  const found: string[] = [];
  for await (const { day, chunk } of quarantine.list()) found.push(`${day}/${chunk}`);
  return found;
};

describe('the quarantine of a disk', () => {
  it('takes chunk files by day, and knows them after a restart', async () => {
    const quarantine = await Quarantine.open(directory);
    for (const [i, chunk] of ['c-2', 'c-1', 'c-3'].entries()) {
      put(chunk);
      expect(await quarantine.add(chunk, NOON_MS + i * DAY_MS)).toBe(true);
    }
    expect(await quarantine.add('c-none', NOON_MS)).toBe(false);
    expect(readdirSync(join(directory, 'chunks'))).toEqual([]);
    expect(await waiting(await Quarantine.open(directory))).toEqual(['2026-03-10/c-2', '2026-03-11/c-1', '2026-03-12/c-3']);
  });

  it('deletes a file only when it was there for the whole time that it is to be kept', async () => {
    const quarantine = await Quarantine.open(directory);
    put('c-1');
    await quarantine.add('c-1', NOON_MS);
    expect(await quarantine.deleteOld(NOON_MS + 7 * DAY_MS, 7 * DAY_MS)).toBe(0);
    expect(await quarantine.deleteOld(NOON_MS + 8 * DAY_MS, 7 * DAY_MS)).toBe(1);
    expect(await waiting(quarantine)).toEqual([]);
    put('c-2');
    await quarantine.add('c-2', NOON_MS);
    expect(await waiting(quarantine)).toEqual(['2026-03-10/c-2']);
  });

  it('frees space from the oldest files on, and no more than is needed', async () => {
    const quarantine = await Quarantine.open(directory);
    for (const [i, chunk] of ['c-3', 'c-2', 'c-1'].entries()) {
      put(chunk, 100_000);
      await quarantine.add(chunk, NOON_MS + i * DAY_MS);
    }
    expect((await quarantine.reclaimSpace(150_000)).files).toBe(2);
    expect(await waiting(quarantine)).toEqual(['2026-03-12/c-1']);
  });

  it('never puts a file back over one that was made meanwhile', async () => {
    const quarantine = await Quarantine.open(directory);
    put('c-1');
    await quarantine.add('c-1', NOON_MS);
    put('c-1');
    expect(await quarantine.restore('c-1')).toBe(false);
    expect(await waiting(quarantine)).toEqual(['2026-03-10/c-1']);
  });
});

describe('a chunk in quarantine', () => {
  for (const disks of [undefined, ['a', 'b']])
    it(`comes back when somebody asks for it, ${disks ? 'on the disk of several where it was' : 'with one disk'}`, async () => {
      const paths = disks?.map((name) => join(directory, name));
      const owner = { node: 'n1', cluster: 'test', dataDir: join(directory, 'data'), disks: paths };
      const open = () => ChunkStore.open({ ...owner, log: silentLogger, clock: new ManualClock(NOON_MS) });
      const store = await open();
      const bytes = randomBytes(100_000);
      const chunks = ['c-1', 'c-2', 'c-3', 'c-4'];
      for (const chunk of chunks)
        await store.useOrCreate(chunk, 16 * BLOCK_BYTES, true, (file) => file.append(0, bytes, crcsOf(bytes, 0, crc), 'seal', true));
      for (const chunk of chunks) expect(await store.moveToQuarantine(chunk)).toBe(true);
      expect((await store.list('', 10)).chunks).toEqual([]);
      await store.close();

      const again = await open();
      expect(await again.isMissing('c-1')).toBe(false);
      for (const chunk of chunks)
        expect((await again.use(chunk, async (file) => (await file.read(0, file.length)).bytes)).equals(bytes)).toBe(true);
      expect((await again.list('', 10)).chunks).toEqual(chunks);
      await expect(again.use('c-5', async () => {})).rejects.toMatchObject({ code: 'NoChunk' });
      await again.close();
      expect(existsSync(join((paths ?? [owner.dataDir])[0]!, 'disk.json'))).toBe(true);
    });

  it('comes back when it is one of a random file, with all that was written last', async () => {
    const bytes = randomBytes(50_000);
    const store = await RandomStore.open(directory);
    await store.make('c-1', 256 * 1024, 1);
    await store.write('c-1', { version: 1, offset: 1000, bytes, durable: true });
    expect(await store.moveToQuarantine('c-1', NOON_MS)).toBe(true);
    expect(await store.moveToQuarantine('c-2', NOON_MS)).toBe(false);
    expect(await store.list()).toEqual([]);
    await store.close();

    const again = await RandomStore.open(directory);
    const read = () => again.read('c-1', { version: 1, offset: 1000, length: bytes.length });
    expect((await read()).equals(bytes)).toBe(true);
    await again.moveToQuarantine('c-1', NOON_MS);
    expect((await read()).equals(bytes)).toBe(true);
    await again.write('c-1', { version: 1, offset: 0, bytes: randomBytes(10), durable: true });
    expect((await read()).equals(bytes)).toBe(true);
    await again.close();
  });
});
