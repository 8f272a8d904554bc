import { chmod, mkdir, open, symlink, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { inParallel } from '../../base/in-parallel.ts';
import type { PanguClient, PanguFile } from '../../pangu/contract.ts';
import type { Manifest } from '../core/volume-copy.ts';

/** Concurrent reads and writes: enough to hide the latency of each. */
const AT_ONCE = 8;

/** Restores a backup copy of a volume from the Pangu directory `from` into a new directory. The manifest locates each file's blocks in pack files. */
export async function restoreVolume(options: {
  pangu: PanguClient;
  from: string;
  manifest: Manifest;
  directory: string;
  signal: AbortSignal;
}): Promise<void> {
  const { pangu, from, manifest, directory, signal } = options;
  const isActive = (): boolean => !signal.aborted;
  const packs = new Map<string, Promise<PanguFile>>();
  const packOf = (name: string): Promise<PanguFile> => {
    const opened = packs.get(name) ?? pangu.open(`${from}/${name}.pack`, 'r');
    packs.set(name, opened);
    return opened;
  };
  await mkdir(directory, { recursive: true });
  const directories = manifest.entries.filter((entry) => entry.kind === 'directory');
  const files = manifest.entries.filter((entry) => entry.kind === 'file');
  for (const { path } of directories) await mkdir(join(directory, path));
  await inParallel(files, AT_ONCE, ({ path }) => writeFile(join(directory, path), '', { flag: 'wx', mode: 0o600 }), isActive);

  const pieces = files.flatMap(({ path, blocks }) => {
    let position = 0;
    return blocks.map((block) => {
      const piece = { path, block, position };
      position += block.bytes;
      return piece;
    });
  });
  try {
    await inParallel(
      pieces,
      AT_ONCE,
      async ({ path, block, position }) => {
        const bytes = await (await packOf(block.pack)).read(block.offset, block.bytes);
        if (bytes.length !== block.bytes) throw new Error(`${from}/${block.pack}.pack is too short`);
        const file = await open(join(directory, path), 'r+');
        await file.write(bytes, 0, bytes.length, position).finally(() => file.close());
      },
      isActive,
    );
  } finally {
    for (const pack of packs.values()) await pack.then((file) => file.close()).catch(() => {});
  }
  await inParallel(
    files,
    AT_ONCE,
    async ({ path, mode, modifiedAtMs }) => {
      // Add half a millisecond, so that floating-point rounding cannot give the previous millisecond.
      const seconds = (modifiedAtMs + 0.5) / 1_000;
      await utimes(join(directory, path), seconds, seconds);
      await chmod(join(directory, path), mode);
    },
    isActive,
  );
  // Links and directory modes come last, so that nothing is written through a link or into a read-only directory.
  for (const entry of manifest.entries) if (entry.kind === 'link') await symlink(entry.target, join(directory, entry.path));
  for (const { path, mode } of directories.reverse()) await chmod(join(directory, path), mode);
  signal.throwIfAborted();
}
