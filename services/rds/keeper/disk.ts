/** Measures a Postgres instance's disk usage, and probes the disk. `Home` is its directory, at the path `real`; `at(version)` holds its data. */

import { constants, lstat, open, readdir } from 'node:fs/promises';
import { measureDisk } from '../../base/measure-disk.ts';
import { formatBytes } from '../../base/units.ts';
import { RdsError } from '../contract.ts';
import { COPY_HEADROOM_BYTES, diskLevel } from '../core/disk-level.ts';
import type { DatabaseInstance } from '../keeper-contract.ts';
import type { Home } from './home.ts';

/** Summing file sizes can be slow. So it runs at this interval, and whenever the free space has changed by 1% of the database's size limit. */
const COUNT_EVERY_MS = 30_000;
/** Waking the process costs more than reading a size, so sizes are read in batches. */
const FILES_AT_ONCE = 64;

async function bytesOf(path: string): Promise<number> {
  const found = await lstat(path).catch(() => undefined); // Postgres deletes files all the time
  if (!found?.isDirectory()) return found?.size ?? 0;
  const names = await readdir(path).catch(() => []);
  let bytes = 0;
  while (names.length > 0)
    for (const size of await Promise.all(names.splice(-FILES_AT_ONCE).map((name) => bytesOf(`${path}/${name}`)))) bytes += size;
  return bytes;
}

async function freeBytesOf({ real }: Home): Promise<number> {
  return (await measureDisk(real)).freeBytes;
}

/** Checks that there is space to copy the data directory, for a test restore or an upgrade. Errors: NoRoom. */
export async function assertSpaceForCopy(home: Home, version: number): Promise<void> {
  const [needed, free] = [(await bytesOf(home.at(version))) + COPY_HEADROOM_BYTES, await freeBytesOf(home)];
  if (free < needed)
    throw new RdsError('NoRoom', `a copy of the database needs ${formatBytes(needed)}, and its node has ${formatBytes(free)} free`);
}

export class DiskUse {
  now: DatabaseInstance['disk'];
  #counted = { atMs: Number.NEGATIVE_INFINITY, freeBytes: 0, usedBytes: 0 };

  async measure(home: Home, version: number, limitBytes: number): Promise<void> {
    const freeBytes = await freeBytesOf(home);
    const needsRecount =
      performance.now() - this.#counted.atMs > COUNT_EVERY_MS || Math.abs(freeBytes - this.#counted.freeBytes) > limitBytes / 100;
    if (needsRecount) this.#counted = { atMs: performance.now(), freeBytes, usedBytes: await bytesOf(home.at(version)) };
    const use = { usedBytes: this.#counted.usedBytes, freeBytes };
    this.now = { ...use, level: diskLevel(use, limitBytes, this.now?.level ?? 'ok') };
  }
}

/** Checks that the disk accepts a synced write. Overwrites the same bytes each time, so that it needs no free space. */
export async function probeDisk({ real }: Home): Promise<void> {
  await using file = await open(`${real}/probe`, constants.O_WRONLY | constants.O_CREAT, 0o600);
  await file.write(String(Date.now()), 0);
  await file.datasync();
}
