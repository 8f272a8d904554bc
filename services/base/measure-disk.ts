import { execFile } from 'node:child_process';
import { type StatsFs, statfsSync } from 'node:fs';
import { stat, statfs } from 'node:fs/promises';
import { promisify } from 'node:util';
import { type DiskSize, spaceForScratch } from './disk-reserve.ts';
import { tryOr } from './errors.ts';
import { formatBytes } from './units.ts';

const sizeOf = ({ bavail, blocks, bsize }: StatsFs): DiskSize => ({ freeBytes: bavail * bsize, totalBytes: blocks * bsize });

export const measureDisk = async (path: string): Promise<DiskSize> => sizeOf(await statfs(path));

export async function mibIn(directory: string): Promise<number> {
  // If a file disappears meanwhile, `du` fails but still prints a sum.
  const { stdout } = await promisify(execFile)('du', ['-skx', directory]).catch((error: { stdout: string }) => error);
  return Math.round((Number.parseInt(stdout, 10) || 0) / 1_024);
}

/**
 * Throws the system's ENOSPC if `bytes` of temporary or cached data would take the disk's reserve. It takes microseconds, so it can precede each
 * write. If the disk can't be measured, the write reports why.
 */
export function assertScratchSpace(directory: string, bytes: number): void {
  const disk = tryOr(() => sizeOf(statfsSync(directory)), undefined);
  if (!disk || bytes <= spaceForScratch(disk)) return;
  const left = formatBytes(Math.max(0, spaceForScratch(disk)));
  const message = `ENOSPC: the disk of this node has only ${left} left for temporary files; delete data, or add disks`;
  throw Object.assign(new Error(message), { code: 'ENOSPC', syscall: 'statfs' });
}

export async function fileBytes(file: string): Promise<number> {
  return (await stat(file).catch(() => undefined))?.size ?? 0;
}
