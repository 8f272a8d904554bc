import { randomBytes } from 'node:crypto';
import {
  closeSync,
  copyFileSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { armFaultPoint } from '../../../../../services/base/fault-points.ts';
import { RandomStore } from '../../../../../services/pangu/chunk/random/random-store.ts';
import { decodeState, randomDataOffset, regionOffset } from '../../../../../services/pangu/core/random-format.ts';
import { crc } from '../../../../../services/pangu/crc.ts';
import { lacksMounts } from '../../../../helpers/requirements.ts';
import { seededRandom } from '../../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../../helpers/seeds.ts';
import { mountSmallDisk, unmountDisk } from '../../../../helpers/small-disks.ts';

const CAPACITY = 256 * 1024;
const FIRST = randomBytes(CAPACITY);
const CHANGE = Buffer.from('changed');
const CHANGED = Buffer.concat([CHANGE, FIRST.subarray(CHANGE.length)]);
const root = mkdtempSync(join(tmpdir(), 'feitian-test-shared-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

const withCode = (code: string) => expect.objectContaining({ code });
let directories = 0;
const newDirectory = (): string => join(root, String(++directories));
const open = (path: string): Promise<RandomStore> => RandomStore.open(path, { segmentBytes: 96 * 1024 });
const links = (store: RandomStore): string[] => readdirSync(join(store.path, 'shared')).sort();
const write = (store: RandomStore, chunk: string, offset = 0, bytes: Buffer = CHANGE): Promise<unknown> =>
  store.write(chunk, { version: 1, offset, bytes, durable: true });
const has = async (store: RandomStore, chunk: string, bytes: Buffer): Promise<boolean> =>
  bytes.equals(await store.read(chunk, { version: (await store.sums(chunk)).version, offset: 0, length: CAPACITY }));

async function clone(store: RandomStore, from: string, chunk: string): Promise<void> {
  await store.prepareClones([from]);
  await store.clone(from, { version: 1, chunk });
}

async function withSource(path = newDirectory()): Promise<RandomStore> {
  const store = await open(path);
  await store.make('c-1', CAPACITY, 1);
  for (let at = 0; at < CAPACITY; at += 32 * 1024) await write(store, 'c-1', at, FIRST.subarray(at, at + 32 * 1024));
  return store;
}

async function withClone(path?: string): Promise<RandomStore> {
  const store = await withSource(path);
  await clone(store, 'c-1', 'c-2');
  return store;
}

/** What is left if the process is killed now, with its hard links. */
function snapshot({ path }: RandomStore): string {
  const copy = newDirectory();
  const copied = new Map<number, string>();
  for (const directory of ['journal', 'chunks', 'shared']) {
    mkdirSync(join(copy, directory), { recursive: true });
    for (const name of readdirSync(join(path, directory))) {
      const [from, to] = [join(path, directory, name), join(copy, directory, name)];
      const { ino } = statSync(from);
      if (copied.has(ino)) linkSync(copied.get(ino)!, to);
      else copyFileSync(from, to);
      copied.set(ino, to);
    }
  }
  return copy;
}

function overwrite(path: string, position: number): void {
  const fd = openSync(path, 'r+');
  writeSync(fd, 'damaged', position);
  closeSync(fd);
}

/** A version without clones writes to the files in `chunks/`. None of them may be the file of another chunk. */
function assertNothingSharedIsWritable(path: string): void {
  for (const chunk of readdirSync(join(path, 'chunks'))) {
    const { ino } = statSync(join(path, 'chunks', chunk));
    const others = readdirSync(join(path, 'shared')).filter((name) => name !== chunk && !name.endsWith('.new'));
    expect(others.filter((name) => statSync(join(path, 'shared', name)).ino === ino)).toEqual([]);
  }
}

describe('chunks that share a file', () => {
  it('keep sharing it through new versions and restarts, and the last one takes it over without a copy', async () => {
    let store = await withClone();
    await store.setVersion('c-1', 5);
    store = await store.close().then(() => open(store.path));
    const { ino, nlink } = statSync(join(store.path, 'shared', 'c-2'));
    expect(nlink).toBe(2);
    expect([(await store.sums('c-1')).version, (await store.sums('c-2')).version]).toEqual([5, 1]);
    await Promise.all([store.verify('c-1'), store.inspect('c-2', CAPACITY)]);
    expect((await store.usage()).chunkBytes).toBeLessThan(1.5 * CAPACITY);
    await store.delete('c-1');
    await write(store, 'c-2');
    expect(statSync(join(store.path, 'chunks', 'c-2')).ino).toBe(ino);
    expect([await has(store, 'c-2', CHANGED), links(store)]).toEqual([true, []]);
    await store.close();
  });

  it('have a file in chunks/ that a version without clones refuses', async () => {
    const store = await withClone();
    for (const chunk of ['c-1', 'c-2']) expect(decodeState(readFileSync(join(store.path, 'chunks', chunk)), crc)).toBeUndefined();
    await store.close();
  });

  it.each(['share.linked', 'share.replacing', 'share.clone-linked'])('survive a crash of a clone at %s', async (point) => {
    const store = await withSource();
    let left = '';
    armFaultPoint(point, () => (left = snapshot(store)));
    await clone(store, 'c-1', 'c-2');
    await store.close();
    assertNothingSharedIsWritable(left);
    const again = await open(left);
    expect([await has(again, 'c-1', FIRST), await again.has('c-2')]).toEqual([true, false]);
    await write(again, 'c-1');
    expect([await has(again, 'c-1', CHANGED), links(again)]).toEqual([true, []]);
    await again.close();
  });

  it.each([
    ['share.replacing', 'copy'],
    ['unshare.replaced', 'copy'],
    ['unshare.region-written', 'takeover'],
    ['share.replacing', 'takeover'],
    ['unshare.replaced', 'takeover'],
  ])('survive a crash at %s of a %s', async (point, way) => {
    const store = await withClone();
    if (way === 'takeover') await write(store, 'c-1');
    let left = '';
    armFaultPoint(point, () => (left = snapshot(store)));
    await write(store, 'c-2');
    await store.close();
    assertNothingSharedIsWritable(left);
    const again = await open(left);
    expect(await has(again, 'c-2', FIRST)).toBe(true);
    await write(again, 'c-2');
    await again.close();
    const last = await open(left);
    expect([await has(last, 'c-1', way === 'copy' ? FIRST : CHANGED), await has(last, 'c-2', CHANGED)]).toEqual([true, true]);
    expect(links(last)).toEqual(way === 'copy' ? ['c-1'] : []);
    await last.close();
  });

  it('survive a power failure that tears the second region of a takeover', async () => {
    const store = await withClone();
    await store.delete('c-1');
    let left = '';
    armFaultPoint('unshare.region-written', () => (left = snapshot(store)));
    await write(store, 'c-2');
    await store.close();
    const path = join(left, 'shared', 'c-2');
    const offsets = [0, 1].map((turn) => regionOffset(CAPACITY, turn));
    overwrite(path, offsets.find((at) => decodeState(readFileSync(path).subarray(at), crc)?.chunk === 'c-1')!);
    const again = await open(left);
    expect(await has(again, 'c-2', FIRST)).toBe(true);
    await again.close();
  });

  it('are not changed by a replayed journal that has older writes of one of them', async () => {
    const store = await withSource();
    await store.make('c-other', CAPACITY, 1);
    await write(store, 'c-1', 0, Buffer.from('earlier'));
    await write(store, 'c-1');
    // These move the journal on by one segment, so the blocks are in the file and still in the journal.
    const isInFile = () =>
      store.clone('c-1', { version: 1, chunk: 'c-2' }).then(
        () => true,
        () => false,
      );
    await expect.poll(() => write(store, 'c-other').then(isInFile), { interval: 1 }).toBe(true);
    const again = await open(snapshot(store));
    expect(links(again)).toEqual(['c-2']);
    expect([await has(again, 'c-1', CHANGED), await has(again, 'c-2', CHANGED)]).toEqual([true, true]);
    await Promise.all([store.close(), again.close()]);
  });

  it('both report a damaged block, also after the copy', async () => {
    const store = await withClone();
    overwrite(join(store.path, 'shared', 'c-1'), randomDataOffset(CAPACITY) + 100_000);
    await write(store, 'c-2');
    for (const chunk of ['c-1', 'c-2']) await expect(store.verify(chunk)).rejects.toEqual(withCode('BadChecksum'));
    await store.close();
  });

  it('lose no data in quarantine, and leave no link when an older version has deleted or replaced them', async () => {
    const store = await withClone();
    for (const chunk of ['c-3', 'c-4']) await clone(store, 'c-1', chunk);
    await store.moveToQuarantine('c-2', Date.now());
    await store.close();
    rmSync(join(store.path, 'chunks', 'c-3'));
    writeFileSync(join(store.path, 'chunks', 'c-4'), FIRST);
    const again = await open(store.path);
    expect([links(again), await has(again, 'c-2', FIRST)]).toEqual([['c-1'], true]);
    await again.close();
  });

  it('stay deleted if that happens during the copy', async () => {
    const store = await withClone();
    await store.sums('c-2');
    await Promise.allSettled([write(store, 'c-2'), store.delete('c-2')]);
    expect([await store.list(), links(store)]).toEqual([['c-1'], ['c-1']]);
    await store.close();
  });

  it.skipIf(lacksMounts())('refuse a write if the copy does not fit, and other chunks can still be written', async () => {
    const path = newDirectory();
    mountSmallDisk(path, 2);
    try {
      const store = await withClone(path);
      await store.make('c-other', CAPACITY, 1);
      writeFileSync(join(path, 'filler'), Buffer.alloc((await store.freeBytes()) - 400 * 1024));
      await expect(write(store, 'c-2')).rejects.toEqual(withCode('NoSpace'));
      await write(store, 'c-other');
      rmSync(join(path, 'filler'));
      await write(store, 'c-2');
      expect([await has(store, 'c-1', FIRST), await has(store, 'c-2', CHANGED)]).toEqual([true, true]);
      await store.close();
    } finally {
      unmountDisk(path);
    }
  });

  const seed = RUN_SEED;
  it(`behave like copies, whatever is cloned, written, cut, read and deleted at the same time (seed ${seed})`, async () => {
    const random = seededRandom(seed);
    let store = await withSource();
    const model = new Map([['c-1', Buffer.from(FIRST)]]);
    const step = async (chunk: string, bytes: Buffer, fresh: string): Promise<void> => {
      const [dice, at] = [random.next(), random.int(CAPACITY - 9_000)];
      if (dice < 0.4 && model.size < 6) {
        const before = Buffer.from(bytes);
        const [, same] = await Promise.all([clone(store, chunk, fresh), has(store, chunk, bytes)]);
        expect(same).toBe(true);
        model.set(fresh, before);
      } else if (dice < 0.7) {
        const changes = [at, at + 4_500].map((offset) => ({ offset, piece: Buffer.alloc(4_500, `${fresh} ${offset}`) }));
        await Promise.all(changes.map(({ offset, piece }) => write(store, chunk, offset, piece)));
        for (const { offset, piece } of changes) piece.copy(bytes, offset);
      } else if (dice < 0.8) {
        await store.cut(chunk, { version: 1, length: at, durable: true });
        bytes.fill(0, at);
      } else if (model.size > 1) {
        model.delete(chunk);
        await store.delete(chunk);
      }
    };
    for (let round = 0; round < 25; round++) {
      await Promise.all([...model].map(([chunk, bytes], i) => step(chunk, bytes, `c-${round}-${i}`)));
      if (random.next() < 0.3) store = await store.close().then(() => open(store.path));
      for (const [chunk, bytes] of model) expect(await has(store, chunk, bytes), `${chunk} in round ${round}`).toBe(true);
    }
    for (const chunk of model.keys()) await store.delete(chunk);
    await store.close();
    expect([await store.list(), links(store)]).toEqual([[], []]);
  });
});
