import { lstat, readdir, readlink, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreErrno } from '../../base/errno.ts';
import { formatBytes } from '../../base/units.ts';
import { withPinned } from '../../base/untrusted-files.ts';
import { DayuError } from '../contract.ts';
import type { FoundEntry } from '../core/volume-copy.ts';

/** Size limits that let an instance on another node restore the volume within minutes. */
export const VOLUME_BYTES_MAX = 8 * 1024 ** 3;
export const VOLUME_ENTRIES_MAX = 50_000;

/** Lists the files, directories and links in a volume (an instance's persistent directory), to copy it. Errors: StorageFailed if too large. */
export async function scanVolume(directory: string): Promise<FoundEntry[]> {
  const root = await realpath(directory);
  const entries: FoundEntry[] = [];
  let bytes = 0;
  const scan = async (below: string, pinned: string, names: readonly string[]): Promise<void> => {
    for (const name of names) {
      const path = below === '' ? name : `${below}/${name}`;
      const entry = await ignoreIfMissing(describe(join(pinned, name), path));
      if (!entry) continue;
      if (name.includes('\ufffd')) throw refusal(`${path} has a name that is not UTF-8`);
      entries.push(entry);
      if (entries.length > VOLUME_ENTRIES_MAX) throw refusal(`it has more than ${VOLUME_ENTRIES_MAX} files and directories`);
      if (entry.kind === 'file') bytes += entry.bytes;
      if (bytes > VOLUME_BYTES_MAX) throw refusal(`it has more than ${formatBytes(VOLUME_BYTES_MAX)}`);
      if (entry.kind === 'directory')
        await withPinned(join(root, path), 'directory', async (inner) => scan(path, inner, (await ignoreIfMissing(readdir(inner))) ?? []));
    }
  };
  // A missing volume directory may mean a lost disk. It must fail, or an empty copy would replace the last good one.
  await scan('', root, await readdir(root));
  return entries;
}

const refusal = (why: string): DayuError => new DayuError('StorageFailed', `the volume cannot be copied: ${why}`);

async function describe(file: string, path: string): Promise<FoundEntry | undefined> {
  const found = await lstat(file);
  const mode = found.mode & 0o777;
  if (found.isDirectory()) return { kind: 'directory', path, mode };
  if (found.isSymbolicLink()) return { kind: 'link', path, target: await readlink(file) };
  // Sockets and pipes mean nothing without the process that made them.
  if (!found.isFile()) return undefined;
  return { kind: 'file', path, mode, bytes: found.size, modifiedAtMs: Math.floor(found.mtimeMs), changedAtMs: found.ctimeMs };
}

/** Tolerates files that the service removes during the scan: returns undefined for them. */
export async function ignoreIfMissing<T>(work: Promise<T>): Promise<T | undefined> {
  return await work.catch(ignoreErrno('ENOENT', 'ENOTDIR'));
}
