/** Makes a small ext4 file system for an ECS image from a directory, without mounting. A guest grows it to the size of its disk. */
import { lstatSync, readdirSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { runProgram } from '../../services/base/run-program.ts';
import { DISK_BYTES_MAX, MIB } from '../../services/ecs/contract.ts';
import { findProgram } from './programs.ts';

export const ROOT_LABEL = 'root';
const BLOCK_BYTES = 4096;
/** The journal does not grow with the file system, so it is sized for a disk of 10 GiB. */
const JOURNAL_MIB = 64;
/** The usual ratio. It stays the same when the file system grows. */
const BYTES_PER_INODE = 16 * 1024;
/** Free space for the first boot, before the file system has grown. mke2fs also needs twice the size of the journal. */
const SPARE_BYTES = 96 * MIB;
const MAKE_MS_MAX = 3_600_000;
/** Listed in full, because the defaults of a new mke2fs include features that older guests and GRUB refuse. */
const FEATURES =
  'none,has_journal,ext_attr,resize_inode,dir_index,filetype,extent,64bit,flex_bg,sparse_super,large_file,huge_file,dir_nlink,extra_isize,metadata_csum';

/** Creates the file `disk`, with a file system that holds the directory `root`, begins at `offset` and ends with the file. */
export async function makeExt4(root: string, disk: string, offset: number): Promise<void> {
  const { blocks, inodes } = countBlocksAndInodes(root);
  // A tenth more is for inode tables and other metadata.
  const needed = 1.1 * Math.max(blocks * BLOCK_BYTES + JOURNAL_MIB * MIB, inodes * BYTES_PER_INODE) + SPARE_BYTES;
  const bytes = Math.ceil(needed / MIB) * MIB;
  await using file = await open(disk, 'wx');
  await file.truncate(offset + bytes);
  const extended = `offset=${offset},resize=${DISK_BYTES_MAX / BLOCK_BYTES},lazy_itable_init=1,lazy_journal_init=1,root_owner=0:0,no_copy_xattrs`;
  const args = [
    ...['-q', '-F', '-t', 'ext4', '-O', FEATURES, '-E', extended, '-L', ROOT_LABEL, '-m', '1'],
    ...['-b', `${BLOCK_BYTES}`, '-I', '256', '-i', `${BYTES_PER_INODE}`, '-J', `size=${JOURNAL_MIB}`],
    ...['-d', root, disk, `${bytes / BLOCK_BYTES}`],
  ];
  await runProgram(findProgram('mke2fs') ?? 'mke2fs', args, { timeoutMs: MAKE_MS_MAX });
}

function countBlocksAndInodes(root: string): { blocks: number; inodes: number } {
  const blocksByInode = new Map<bigint, number>();
  const visit = (path: string): void => {
    const stat = lstatSync(path, { bigint: true });
    blocksByInode.set(stat.ino, Math.max(1, Math.ceil(Number(stat.size) / BLOCK_BYTES)));
    if (stat.isDirectory()) for (const name of readdirSync(path)) visit(join(path, name));
  };
  visit(root);
  return { blocks: [...blocksByInode.values()].reduce((sum, blocks) => sum + blocks, 0), inodes: blocksByInode.size };
}
