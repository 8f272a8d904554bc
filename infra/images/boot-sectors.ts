import { randomBytes } from 'node:crypto';
import { assertInvariant } from '../../services/base/assert.ts';
import { MIB } from '../../services/ecs/contract.ts';
import { BOOT_CODE_BYTES, MBR, SECTOR_BYTES } from '../../services/ecs/core/disk-layout.ts';

export const PARTITION_OFFSET = MIB;
/** Start of an MBR partition entry: active, of type Linux, with the CHS values that mean "use the LBA fields". */
const ENTRY_START = [0x80, 0xfe, 0xff, 0xff, 0x83, 0xfe, 0xff, 0xff];

/**
 * Builds the bytes before the only partition of ECS's bootable Debian image: an MBR with GRUB's boot.img, then GRUB's core.img. By default, boot.img
 * loads core.img from the second sector, so grub-install is not needed.
 */
export function bootSectors(boot: Buffer, core: Buffer, diskBytes: number): Buffer {
  assertInvariant(SECTOR_BYTES + core.length <= PARTITION_OFFSET, 'core.img fits before the partition');
  const first = Buffer.alloc(SECTOR_BYTES);
  boot.copy(first, 0, 0, BOOT_CODE_BYTES);
  first.set(randomBytes(4), BOOT_CODE_BYTES);
  first.set(ENTRY_START, MBR.tableAt);
  first.writeUInt32LE(PARTITION_OFFSET / SECTOR_BYTES, MBR.tableAt + 8);
  first.writeUInt32LE((diskBytes - PARTITION_OFFSET) / SECTOR_BYTES, MBR.tableAt + 12);
  first.writeUInt16LE(MBR.signature, MBR.signatureAt);
  return Buffer.concat([first, core]);
}
