import { link, lstat, open, rename, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hasErrno } from '../../services/base/errno.ts';
import { saveDisk } from '../../services/ecs/save-disk.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import { say } from '../terminal/action.ts';
import { requirePrograms, runImageTool } from './programs.ts';
import { inWorkspace, withProgress } from './workspace.ts';

export interface ExportedDisk {
  file: string;
  format: 'raw' | 'qcow2';
  /** The virtual size of the disk. The file is sparse, and needs less space. */
  bytes: number;
}

/**
 * For ECS: exports the closed Pangu file at `path` (a guest's disk or an image), from `offset` on, to the new local `file`: as qcow2 if its name ends
 * with .qcow2, else raw and sparse. The file appears only when it is complete, and only its owner can read it. Errors: ProgramMissing, EBUSY.
 */
export async function exportDisk(pangu: PanguClient, path: string, file: string, { offset = 0 } = {}): Promise<ExportedDisk> {
  const format = file.endsWith('.qcow2') ? 'qcow2' : 'raw';
  if (format === 'qcow2') requirePrograms('write a qcow2 file', ['qemu-img']);
  await refuseExisting(file);
  if (!(await stat(dirname(file)).catch(() => {}))?.isDirectory())
    throw new Error(`there is no directory ${dirname(file)}; create it first`);
  const bytes = (await pangu.stat(path)).size - offset;
  await inWorkspace(async ({ directory, signal }) => {
    const raw = join(directory, 'disk.raw');
    await withProgress('reading', bytes, (onProgress) => saveDisk(pangu, path, raw, { offset, onProgress, signal }));
    const complete = format === 'qcow2' ? await toQcow2(raw, join(directory, 'disk.qcow2'), signal) : raw;
    // Unlike a rename, a hard link never replaces a file. Some file systems, such as exFAT, have no hard links.
    await link(complete, file).catch(async (error) => {
      await refuseExisting(file);
      if (!hasErrno(error, 'EPERM', 'ENOTSUP')) throw error;
      await rename(complete, file);
    });
  }, dirname(file));
  return { file, format, bytes };
}

async function toQcow2(raw: string, file: string, signal: AbortSignal): Promise<string> {
  say('converting to qcow2 …');
  await using handle = await open(file, 'wx', 0o600);
  await runImageTool('qemu-img', ['convert', '-f', 'raw', '-O', 'qcow2', raw, file], { signal });
  await handle.sync();
  return file;
}

export async function refuseExisting(file: string): Promise<void> {
  if (await lstat(file).catch(() => {})) throw new Error(`${file} exists; remove it first, or choose another name`);
}
