/** Reads just enough of an ext2, ext3 or ext4 file system to find its size and its top-level names. */

export interface Range {
  offset: number;
  bytes: number;
}

export const SUPERBLOCK = { offset: 1024, bytes: 1024 };
const ROOT_INODE = 2;
const EXTENTS_FLAG = 0x80000;

export const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
export const textOf = (view: DataView, at: number, length: number): string =>
  String.fromCharCode(...new Uint8Array(view.buffer, view.byteOffset + at, length));

const is64Bit = (superblock: DataView): boolean => (superblock.getUint32(0x60, true) & 0x80) !== 0;

/** The size of the file system, or undefined if this is no superblock. The magic number has only 16 bits, so other fields are checked too. */
export function ext4Bytes(superblock: DataView): number | undefined {
  const field = (at: number): number => superblock.getUint32(at, true);
  const [blockShift, revision] = [field(0x18), field(0x4c)];
  const blocks = field(0x04) + (is64Bit(superblock) ? field(0x150) * 2 ** 32 : 0);
  const isExt4 = superblock.getUint16(0x38, true) === 0xef53 && blockShift <= 6 && revision <= 1 && blocks > 0;
  return isExt4 ? blocks * (1024 << blockShift) : undefined;
}

/** The names in the root directory; undefined if it exceeds one block or is damaged. `read` takes offsets within the file system. */
export function* rootDirectoryNames(
  read: (range: Range) => Generator<Range, DataView | undefined, Uint8Array>,
): Generator<Range, string[] | undefined, Uint8Array> {
  const superblock = yield* read(SUPERBLOCK);
  if (!superblock) return undefined;
  const blockBytes = 1024 << superblock.getUint32(0x18, true);
  const inodeBytes = superblock.getUint32(0x4c, true) === 0 ? 128 : superblock.getUint16(0x58, true);
  // The group descriptors follow the block that contains the superblock.
  const group = yield* read({ offset: Math.max(blockBytes, SUPERBLOCK.offset + SUPERBLOCK.bytes), bytes: 64 });
  if (!group) return undefined;
  const inodeTable = group.getUint32(0x08, true) + (is64Bit(superblock) ? group.getUint32(0x28, true) * 2 ** 32 : 0);
  const inode = yield* read({ offset: inodeTable * blockBytes + (ROOT_INODE - 1) * inodeBytes, bytes: 128 });
  const isDirectory = inode && inode.getUint16(0, true) >> 12 === 4;
  if (!isDirectory || inode.getUint32(0x04, true) !== blockBytes) return undefined;
  const hasExtents = (inode.getUint32(0x20, true) & EXTENTS_FLAG) !== 0;
  if (hasExtents && inode.getUint16(0x2e, true) > 0) return undefined; // a multi-level extent tree
  const first = hasExtents ? inode.getUint16(0x3a, true) * 2 ** 32 + inode.getUint32(0x3c, true) : inode.getUint32(0x28, true);
  const block = yield* read({ offset: first * blockBytes, bytes: blockBytes });
  return block && namesIn(block);
}

/** A directory entry has an inode, the entry's length, the name's length, a type, and the name. */
function namesIn(block: DataView): string[] {
  const names: string[] = [];
  for (let at = 0; at + 8 <= block.byteLength; at += Math.max(8, block.getUint16(at + 4, true))) {
    const length = Math.min(block.getUint8(at + 6), block.byteLength - at - 8);
    if (block.getUint32(at, true) !== 0) names.push(textOf(block, at + 8, length));
  }
  return names;
}
