/** Small disks with only the bytes that tell their layout. */
import { MIB } from '../../../services/ecs/contract.ts';

export interface Partition {
  offset: number;
  bytes: number;
  /** @default Linux */
  type?: number;
}

export function withExt4(disk: Buffer, offset: number, bytes: number): Buffer {
  const superblock = disk.subarray(offset + 1024);
  superblock.writeUInt32LE(bytes / 4096, 0x04);
  superblock.writeUInt32LE(2, 0x18);
  superblock.writeUInt16LE(0xef53, 0x38);
  return disk;
}

export const bareExt4 = (bytes = MIB): Buffer => withExt4(Buffer.alloc(bytes), 0, bytes);

export function withTable(disk: Buffer, partitions: Partition[], tableAt = 0): Buffer {
  partitions.forEach(({ offset, bytes, type = 0x83 }, index) => {
    const entry = disk.subarray(tableAt + 446 + 16 * index);
    entry[4] = type;
    entry.writeUInt32LE(offset / 512, 8);
    entry.writeUInt32LE(bytes / 512, 12);
  });
  disk.writeUInt16LE(0xaa55, tableAt + 510);
  return disk;
}

/** Without the backup at the end of the disk. */
export function withGpt(disk: Buffer, partitions: Partition[]): Buffer {
  withTable(disk, [{ offset: 512, bytes: 0xffffffff * 512, type: 0xee }]);
  disk.write('EFI PART', 512);
  disk.writeBigUInt64LE(2n, 512 + 72);
  disk.writeUInt32LE(128, 512 + 80);
  disk.writeUInt32LE(128, 512 + 84);
  partitions.forEach(({ offset, bytes }, index) => {
    const entry = disk.subarray(1024 + 128 * index).fill(1, 0, 16);
    entry.writeBigUInt64LE(BigInt(offset / 512), 32);
    entry.writeBigUInt64LE(BigInt((offset + bytes) / 512 - 1), 40);
  });
  return disk;
}

export const withBootCode = (disk: Buffer): Buffer => disk.fill(0x90, 0, 440);
