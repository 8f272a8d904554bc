/** Fingerprints of files, with which `feitian fs put`, `get` and `cp` detect that a file is unchanged and need not be copied again. */
import { type FileHandle, open } from 'node:fs/promises';
import type { FileStat, PanguClient } from '../../../../services/pangu/contract.ts';
import { crc } from '../../../../services/pangu/crc.ts';

export const READ_BUFFER_BYTES = 1024 * 1024;

/** Fingerprint of a file's contents: length and CRC32C. Different fingerprints mean different contents. */
export const contentFingerprint = (bytes: number, sum: number): string => `${bytes}:${sum}`;

/** Fingerprint of a file in Pangu, without reading its contents. */
export const statFingerprint = ({ size, createdAtMs, modifiedAtMs }: FileStat): string => `${size}:${createdAtMs}:${modifiedAtMs}`;

/** @returns undefined when the path is not a readable file */
export async function localFingerprint(path: string): Promise<string | undefined> {
  const handle = await open(path, 'r').catch(() => undefined);
  try {
    const found = await handle?.stat();
    if (!found?.isFile()) return undefined;
    return contentFingerprint(found.size, await localChecksum(handle!, found.size));
  } finally {
    await handle?.close();
  }
}

/** CRC32C of the file's first `length` bytes, or of the whole file if it is shorter. */
export async function localChecksum(handle: FileHandle, length: number): Promise<number> {
  const buffer = Buffer.allocUnsafe(Math.max(1, Math.min(READ_BUFFER_BYTES, length)));
  let sum = 0;
  for (let at = 0; at < length; ) {
    const { bytesRead } = await handle.read(buffer, 0, Math.min(buffer.length, length - at), at);
    if (bytesRead === 0) break;
    sum = crc(buffer.subarray(0, bytesRead), sum);
    at += bytesRead;
  }
  return sum;
}

export async function panguFingerprint(pangu: PanguClient, path: string): Promise<string> {
  let bytes = 0;
  let sum = 0;
  for await (const piece of pangu.createReadStream(path)) {
    bytes += (piece as Buffer).length;
    sum = crc(piece as Buffer, sum);
  }
  return contentFingerprint(bytes, sum);
}
