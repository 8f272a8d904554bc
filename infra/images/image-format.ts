/** Detects the format of a disk image for ECS from its magic bytes, never from its name. */
import { EcsError } from '../../services/ecs/contract.ts';
import { beginsLikeDisk } from '../../services/ecs/core/disk-layout.ts';

export type Format = 'raw' | 'qcow2' | 'tar';
/** Each value is also the name of the program that decompresses it. */
export type Compression = 'gzip' | 'xz' | 'zstd';

const COMPRESSION_MAGIC: [Compression, string][] = [
  ['gzip', '\x1f\x8b\x08'],
  ['xz', '\xfd7zXZ\0'],
  ['zstd', '\x28\xb5\x2f\xfd'],
  // pzstd output begins with a skippable frame.
  ['zstd', '\x50\x2a\x4d\x18'],
];
const FORMATS = 'a raw disk, an ext4 file system, a qcow2 file, a tar of a root file system, or an archive of Docker or OCI';

const hasText = (head: Buffer, at: number, text: string): boolean => head.toString('latin1', at, at + text.length) === text;

export const compressionOf = (head: Buffer): Compression | undefined => COMPRESSION_MAGIC.find(([, magic]) => hasText(head, 0, magic))?.[0];

/** Detects the format from `head`: the first `HEAD_BYTES` of the uncompressed image, or all of a shorter one. Errors: BadImage. */
export function formatOf(head: Buffer): Format {
  if (hasText(head, 0, 'QFI\xfb')) return 'qcow2';
  if (hasText(head, 257, 'ustar')) return 'tar';
  if (beginsLikeDisk(head)) return 'raw';
  if (head.length === 0) throw new EcsError('BadImage', 'it is empty');
  if (/^\s*<(!doctype|html|head|body|\?xml|!--)/i.test(head.toString()))
    throw new EcsError('BadImage', 'it is a web page, perhaps with an error or a login; use the address of the image file itself');
  throw new EcsError(
    'BadImage',
    `its format is unknown. An image is ${FORMATS}; it may be compressed with gzip, xz or zstd. Convert other disks with: qemu-img convert -O qcow2`,
  );
}
