/** Limits and reads the logs of service instances. Processes write directly to their log file, so they never depend on Dayu's agent. */

import { copyFile, open, truncate } from 'node:fs/promises';
import { fileBytes } from '../../base/measure-disk.ts';
import type { Mask } from '../../secrets/client.ts';

/** Bytes of the log that an error message includes. */
export const TAIL_BYTES = 4096;
/** Enough for a day at about two lines per second. One older file of this size is kept as well. */
export const LOG_BYTES_MAX = 16 * 1024 * 1024;

/** The end of the text that was written since the file had `from` bytes. */
export async function logTail(file: string, from: number, mask: Mask): Promise<string> {
  const size = await fileBytes(file);
  // If the file is shorter than `from`, it was rotated in the meantime.
  const start = Math.max(size < from ? 0 : from, size - TAIL_BYTES);
  const bytes = await readMasked(file, start, size - start, mask);
  return bytes.toString('utf8').trimEnd();
}

/** Up to `length` bytes from `offset`, with secrets masked, also those that reach beyond this range. */
export async function readMasked(file: string, offset: number, length: number, mask: Mask): Promise<Buffer> {
  const before = Math.min(offset, mask.patternBytesMax);
  const bytes = await readBytes(file, offset - before, before + length + mask.patternBytesMax);
  return mask.overwrite(bytes).subarray(before, before + length);
}

/** Up to `length` bytes from `offset`; nothing if the file does not exist. */
async function readBytes(file: string, offset: number, length: number): Promise<Buffer> {
  const handle = await open(file, 'r').catch(() => undefined);
  if (!handle) return Buffer.alloc(0);
  try {
    const { size } = await handle.stat();
    const bytes = Buffer.alloc(Math.max(0, Math.min(length, size - offset)));
    const { bytesRead } = await handle.read(bytes, 0, bytes.length, offset);
    return bytes.subarray(0, bytesRead);
  } finally {
    await handle.close();
  }
}

/**
 * Rotates a log that is too long: copies its content to `<file>.1`, replacing the previous copy, and truncates it. It can't be renamed, because the process
 * holds the file open. Lines that are written between copying and truncating are lost. If the disk is full, the copy is lost too.
 */
export async function rotateLog(file: string, bytesMax: number): Promise<boolean> {
  if ((await fileBytes(file)) <= bytesMax) return false;
  await copyFile(file, `${file}.1`).catch(() => {});
  await truncate(file, 0);
  return true;
}
