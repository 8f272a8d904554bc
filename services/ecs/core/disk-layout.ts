/**
 * Inspects a disk to find out how it can be booted. A VM needs BIOS boot code. A container needs an ext4 root file system.
 *
 * A container grows its file system without changing the partition table. So a file system may be larger than its partition, and the backup GPT may
 * be overwritten.
 *
 * Core code does no I/O, so the generators yield the ranges that they need, and `findLayout` (../images.ts) reads them.
 */
import { EcsError } from '../contract.ts';
import { ext4Bytes, type Range, rootDirectoryNames, SUPERBLOCK, textOf, viewOf } from './ext4.ts';

export interface DiskLayout {
  isBootable: boolean;
  /** The root file system, with the size that its superblock states. */
  root?: Range;
}

type DiskReader<Result> = Generator<Range, Result, Uint8Array>;

export const SECTOR_BYTES = 512;
/** Length of the boot code in the first sector. The disk's id, the partition table and a signature follow it. */
export const BOOT_CODE_BYTES = 440;
export const MBR = { tableAt: 446, signatureAt: 510, signature: 0xaa55 };
const [EXTENDED_TYPES, GPT_TYPE] = [[0x05, 0x0f, 0x85], 0xee];
/** Linux ignores partitions beyond this number. */
const PARTITIONS_MAX = 256;
/** The signatures of btrfs, XFS, LVM and LUKS. */
const OTHER_VOLUMES = [
  { offset: 0x10040, magic: '_BHRfS_M' },
  { offset: 0, magic: 'XFSB' },
  { offset: 512, magic: 'LABELONE' },
  { offset: 0, magic: 'LUKS' },
];
/** Bytes from the start of a disk to the end of an ext4 superblock. */
export const HEAD_BYTES = SUPERBLOCK.offset + SUPERBLOCK.bytes;

/** Whether a file's first `HEAD_BYTES` contain a partition table or an ext4 superblock. */
export const beginsLikeDisk = (head: Uint8Array): boolean =>
  head.length >= HEAD_BYTES && (mbrEntries(viewOf(head)).length > 0 || ext4Bytes(viewOf(head.subarray(SUPERBLOCK.offset))) !== undefined);

/** Finds the layout of a disk of `size` bytes. Errors: BadImage. */
export function* inspectDisk(size: number): DiskReader<DiskLayout> {
  if (size < HEAD_BYTES) throw new EcsError('BadImage', `it is no disk: it has only ${size} bytes`);
  const first = yield* read({ offset: 0, bytes: SECTOR_BYTES }, size);
  // The partition table takes precedence: mke2fs erases an old table, but partitioning leaves an old superblock.
  const entries = mbrEntries(first);
  if (entries.length === 0) {
    const root = yield* ext4At(0, size);
    if (!root) throw new EcsError('BadImage', 'it is no disk: it has neither a partition table nor an ext4 file system');
    return { isBootable: false, root: assertWithin(root, size, 'its file system') };
  }
  const partitions = entries.some(({ type }) => type === GPT_TYPE) ? yield* gptPartitions(size) : yield* mbrPartitions(entries, size);
  for (const partition of partitions) assertWithin(partition, size, 'a partition');
  const isBootable = !isZero(first, 0, BOOT_CODE_BYTES);
  const found = yield* findRoot(
    partitions.sort((a, b) => b.bytes - a.bytes),
    size,
  );
  // A kernel does not mount a file system that is larger than its partition.
  if (found) return { isBootable: isBootable && !found.hasGrown, root: assertWithin(found.root, size, 'its file system') };
  if (isBootable) return { isBootable };
  throw new EcsError(
    'BadImage',
    'it has no BIOS boot code for a virtual machine and no root partition of ext4 for a container; use an image that boots without UEFI',
  );
}

/**
 * Finds the first ext4 file system that has /etc, or that a container has grown. A file system with only other files is /boot, /home or the like. An
 * empty or unreadable one is chosen only if no other volume could hold the root.
 */
function* findRoot(partitions: Range[], size: number): DiskReader<{ root: Range; hasGrown: boolean } | undefined> {
  let guess: Range | undefined;
  let hasOtherVolume = false;
  for (const partition of partitions) {
    const readInPartition = function* ({ offset, bytes }: Range): DiskReader<DataView | undefined> {
      return offset + bytes <= partition.bytes ? yield* read({ offset: partition.offset + offset, bytes }, size) : undefined;
    };
    const root = yield* ext4At(partition.offset, size);
    if (root) {
      const hasGrown = root.bytes > partition.bytes;
      const names = (yield* rootDirectoryNames(readInPartition)) ?? [];
      if (hasGrown || names.includes('etc')) return { root, hasGrown };
      if (names.every((name) => ['.', '..', 'lost+found'].includes(name))) guess ??= root;
      continue;
    }
    for (const { offset, magic } of OTHER_VOLUMES) {
      const bytes = yield* readInPartition({ offset, bytes: magic.length });
      hasOtherVolume ||= bytes !== undefined && textOf(bytes, 0, magic.length) === magic;
    }
  }
  return guess && !hasOtherVolume ? { root: guess, hasGrown: false } : undefined;
}

type MbrEntry = Range & { type: number };

/** The used entries, or none if the sector has no partition table. */
function mbrEntries(sector: DataView): MbrEntry[] {
  const offsets = [0, 1, 2, 3].map((index) => MBR.tableAt + 16 * index);
  const hasTable = sector.getUint16(MBR.signatureAt, true) === MBR.signature && offsets.every((at) => (sector.getUint8(at) & 0x7f) === 0);
  return (hasTable ? offsets : [])
    .map((at) => ({
      type: sector.getUint8(at + 4),
      offset: sector.getUint32(at + 8, true) * SECTOR_BYTES,
      bytes: sector.getUint32(at + 12, true) * SECTOR_BYTES,
    }))
    .filter(({ type, bytes }) => type !== 0 && bytes > 0);
}

const isExtended = ({ type }: MbrEntry): boolean => EXTENDED_TYPES.includes(type);

/** An extended partition is a chain of tables. Each names one logical partition and the next table. */
function* mbrPartitions(entries: MbrEntry[], size: number): DiskReader<Range[]> {
  const partitions: Range[] = entries.filter((entry) => !isExtended(entry));
  const extended = entries.find(isExtended);
  if (!extended) return partitions;
  let tableAt = assertWithin(extended, size, 'a partition').offset;
  for (let count = 0; count < PARTITIONS_MAX; count++) {
    const table = mbrEntries(yield* read({ offset: tableAt, bytes: SECTOR_BYTES }, size));
    const [logical, next] = [table.find((entry) => !isExtended(entry)), table.find(isExtended)];
    if (logical) partitions.push({ offset: tableAt + logical.offset, bytes: logical.bytes });
    if (!next) break;
    tableAt = extended.offset + next.offset;
  }
  return partitions;
}

function* gptPartitions(size: number): DiskReader<Range[]> {
  const header = yield* read({ offset: SECTOR_BYTES, bytes: SECTOR_BYTES }, size);
  const [count, entryBytes] = [Math.min(header.getUint32(80, true), PARTITIONS_MAX), header.getUint32(84, true)];
  const isGpt = textOf(header, 0, 8) === 'EFI PART';
  if (!isGpt || entryBytes < 128 || entryBytes > 4096)
    throw new EcsError('BadImage', 'its GPT partition table is damaged, or its sectors do not have 512 bytes');
  const table = yield* read({ offset: uint64(header, 72) * SECTOR_BYTES, bytes: count * entryBytes }, size);
  return Array.from({ length: count }, (_, index) => index * entryBytes)
    .filter((at) => !isZero(table, at, 16))
    .map((at) => {
      const [first, last] = [uint64(table, at + 32), uint64(table, at + 40)];
      return { offset: first * SECTOR_BYTES, bytes: (last + 1 - first) * SECTOR_BYTES };
    })
    .filter(({ bytes }) => bytes > 0);
}

function* ext4At(offset: number, size: number): DiskReader<Range | undefined> {
  if (offset + HEAD_BYTES > size) return undefined;
  const bytes = ext4Bytes(yield* read({ ...SUPERBLOCK, offset: offset + SUPERBLOCK.offset }, size));
  return bytes === undefined ? undefined : { offset, bytes };
}

function* read(range: Range, size: number): DiskReader<DataView> {
  const bytes = yield assertWithin(range, size, 'its partition table');
  if (bytes.length < range.bytes) throw new EcsError('BadImage', `it is cut off at byte ${range.offset + bytes.length}; copy it again`);
  return viewOf(bytes);
}

function assertWithin(range: Range, size: number, what: string): Range {
  const end = range.offset + range.bytes;
  if (end > size) throw new EcsError('BadImage', `it is cut off: it has ${size} bytes, but ${what} ends at byte ${end}; copy it again`);
  return range;
}

const uint64 = (view: DataView, at: number): number => Number(view.getBigUint64(at, true));
const isZero = (view: DataView, at: number, length: number): boolean =>
  new Uint8Array(view.buffer, view.byteOffset + at, length).every((byte) => byte === 0);
