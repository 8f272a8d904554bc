import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { hasCode } from '../../../services/base/errors.ts';
import { MIB } from '../../../services/ecs/contract.ts';
import { findLayout } from '../../../services/ecs/images.ts';
import { lacks } from '../../helpers/requirements.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { seeds } from '../../helpers/seeds.ts';
import { bareExt4, withBootCode, withExt4, withGpt, withTable } from './disk-layout-samples.ts';

const layout = (disk: Buffer) => findLayout(async (position, length) => disk.subarray(position, position + length), disk.length);
const empty = (): Buffer => Buffer.alloc(8 * MIB);
const at = (offsetMiB: number, sizeMiB: number) => ({ offset: offsetMiB * MIB, bytes: sizeMiB * MIB });

const mbrDisk = (): Buffer => withExt4(withTable(empty(), [at(1, 4)]), MIB, 4 * MIB);
const gptDisk = (): Buffer => withExt4(withExt4(withGpt(empty(), [at(1, 1), at(2, 2), at(4, 4)]), MIB, MIB), 2 * MIB, 2 * MIB);

/** Two logical partitions. The second has the file system. */
function logicalDisk(): Buffer {
  const disk = withTable(empty(), [{ ...at(1, 7), type: 5 }]);
  withTable(disk, [at(1, 1), { ...at(2, 5), type: 5 }], MIB);
  return withExt4(withTable(disk, [at(1, 4)], 3 * MIB), 4 * MIB, 4 * MIB);
}

test.each([
  ['a bare file system is for containers', bareExt4(), false, at(0, 1)],
  ['a disk with boot code and ext4 is for both', withBootCode(mbrDisk()), true, at(1, 4)],
  ['a disk without boot code is for containers', mbrDisk(), false, at(1, 4)],
  ['a disk without ext4 is for virtual machines', withBootCode(withTable(empty(), [at(1, 4)])), true, undefined],
  ['the root is the largest partition with ext4', gptDisk(), false, at(2, 2)],
  ['the root may be a logical partition', logicalDisk(), false, at(4, 4)],
  ['a file system may have grown past its partition', withExt4(mbrDisk(), MIB, 7 * MIB), false, at(1, 7)],
  ['a superblock from before the partitioning does not count', withExt4(mbrDisk(), 0, 8 * MIB), false, at(1, 4)],
])('%s', async (_, disk, isBootable, root) => {
  expect(await layout(disk)).toEqual({ isBootable, root });
});

test.each([
  ['an empty file', Buffer.alloc(0), 'no disk'],
  ['zeros', empty(), 'no disk'],
  ['a disk that runs neither way', withGpt(empty(), [at(1, 4)]), 'no BIOS boot code'],
  ['a file system that is cut off', bareExt4().subarray(0, MIB - 1), 'cut off'],
  ['a partition that is cut off', gptDisk().subarray(0, 7 * MIB), 'cut off'],
  ['a grown file system that is cut off', withExt4(mbrDisk(), MIB, 8 * MIB), 'cut off'],
  ['a GPT without its header', gptDisk().fill(0, 512, 1024), 'damaged'],
])('%s is refused', async (_, disk, reason) => {
  await expect(layout(disk)).rejects.toMatchObject({ code: 'BadImage', message: expect.stringContaining(reason) });
});

describe.skipIf(lacks('mke2fs'))('of a small and a large partition', () => {
  const [small, large] = [at(1, 2), at(3, 5)];
  type Content = (disk: Buffer, partition: typeof small) => void;

  /** A real file system with these directories. */
  const ext =
    (names: string[], ...options: string[]): Content =>
    (disk, { offset, bytes }) => {
      const directory = mkdtempSync(join(tmpdir(), 'feitian-test-layout-'));
      onTestFinished(() => rmSync(directory, { recursive: true }));
      const [files, image] = [join(directory, 'files'), join(directory, 'image')];
      for (const name of ['', ...names]) mkdirSync(join(files, name));
      execFileSync('mke2fs', ['-q', '-t', 'ext4', '-d', files, ...options, image, `${bytes / 1024}k`], { stdio: 'ignore' });
      readFileSync(image).copy(disk, offset);
    };
  const signature =
    (text: string, position: number): Content =>
    (disk, { offset }) =>
      void disk.write(text, offset + position);
  const [boot, system] = [ext(['grub2', 'loader']), ext(['bin', 'etc', 'usr'])];

  test.each<[string, Content, Content, typeof small | undefined]>([
    ['/boot beside btrfs is no root', boot, signature('_BHRfS_M', 0x10040), undefined],
    ['/boot beside an unknown file system is no root', boot, () => {}, undefined],
    ['an empty one beside btrfs is no root', ext([]), signature('_BHRfS_M', 0x10040), undefined],
    ['an empty one beside XFS is no root', ext([]), signature('XFSB', 0), undefined],
    ['an empty one beside LVM is no root', ext([]), signature('LABELONE', 512), undefined],
    ['a large /home beside XFS is no root', signature('XFSB', 0), ext(['ann']), undefined],
    ['the root may follow /boot', boot, system, large],
    ['the root may be smaller than /home', system, ext(['ann']), small],
    ['the root may be smaller than data on XFS', ext(['etc'], '-b', '4096'), signature('XFSB', 0), small],
    ['the root may lack extents, as ext3 does', ext(['etc'], '-O', '^extent,^64bit'), ext(['ann']), small],
  ])('%s', async (_, first, second, root) => {
    const disk = withBootCode(withGpt(empty(), [small, large]));
    first(disk, small);
    second(disk, large);
    expect(await layout(disk)).toEqual({ isBootable: true, root });
  });
});

test('a chain of logical partitions that runs in a circle ends', async () => {
  const disk = withTable(logicalDisk(), [at(1, 4), { ...at(0, 7), type: 5 }], 3 * MIB);
  expect((await layout(disk)).root).toEqual(at(4, 4));
});

test('damaged bytes give a layout within the disk, or BadImage', async () => {
  const disks = [bareExt4(), withBootCode(mbrDisk()), gptDisk(), logicalDisk()];
  // Where these disks have tables and superblocks.
  const places = [0, 1, 2, 3, 4].flatMap((mib) => [446, 576, 1024, 1120, 1360].map((offset) => mib * MIB + offset));
  for (let seed = 0; seed < seeds(40_000); seed++) {
    const random = seededRandom(seed);
    const disk = disks[random.int(disks.length)]!;
    const size = random.int(4) === 0 ? random.int(2 ** random.int(21)) : disk.length;
    const damage = Array.from({ length: 1 + random.int(40) }, () => ({
      position: places[random.int(places.length)]! + random.int(66),
      byte: [0, 0xff, random.int(256)][random.int(3)]!,
    }));
    const read = async (from: number, length: number): Promise<Buffer> => {
      if (!Number.isSafeInteger(from) || from < 0 || from + length > size) throw new Error(`a read of ${length} bytes at ${from}`);
      const bytes = Buffer.from(disk.subarray(from, from + length));
      for (const { position, byte } of damage) if (position >= from && position < from + length) bytes[position - from] = byte;
      return bytes;
    };
    const isGood = await findLayout(read, size).then(
      ({ isBootable, root }) => (root ? root.bytes > 0 && root.offset + root.bytes <= size : isBootable),
      (error) => hasCode(error, 'BadImage'),
    );
    expect(isGood, `seed ${seed}`).toBe(true);
  }
});
