/** The launcher's part of a backup: copies the SQLite database of its Temporal server, and takes a Postgres snapshot at the same instant. */
import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClusterLayout } from '../directory/layout.ts';
import { prepareSnapshot } from '../postgres/export-snapshot.ts';
import type { Supervisor } from '../supervisor/supervisor.ts';
import { copyWhileSuspended } from './copy-stopped.ts';

/** The database and its write-ahead log. SQLite recreates the third file, `-shm` (https://sqlite.org/walformat.html). */
export const TEMPORAL_FILES = ['temporal.db', 'temporal.db-wal'] as const;
const COPY_PREFIX = 'copy-';

export interface TemporalCopy {
  /** Directory with the copies of the `TEMPORAL_FILES` that exist. The caller removes it. */
  directory: string;
  stoppedMs: number;
  /** Id of a Postgres snapshot that was taken while Temporal was suspended. Use it with `set transaction snapshot` within a minute. */
  snapshot: string;
}

let previousCopy: Promise<unknown> = Promise.resolve();

/** Copies run one at a time, as each suspends and resumes Temporal. Errors: UnknownProcess, if the Temporal server is external. */
export function copyTemporal(supervisor: Supervisor, layout: ClusterLayout, databaseUrl: string): Promise<TemporalCopy> {
  const copying = previousCopy.then(() => copyExclusively(supervisor, layout, databaseUrl));
  previousCopy = copying.catch(() => {});
  return copying;
}

async function copyExclusively(supervisor: Supervisor, layout: ClusterLayout, databaseUrl: string): Promise<TemporalCopy> {
  const temporal = supervisor.find('temporal');
  await temporal.until(() => temporal.state === 'ready' || temporal.state === 'stopped');
  const { pid, startTime } = temporal.run!;
  const home = join(layout.dir, 'temporal');
  // Remove copies that no caller has picked up.
  for (const name of await readdir(home)) if (name.startsWith(COPY_PREFIX)) await rm(join(home, name), { recursive: true, force: true });
  const directory = await mkdtemp(join(home, COPY_PREFIX));
  try {
    const files = TEMPORAL_FILES.map((name) => join(home, name));
    const stats = await Promise.all(files.map((file) => stat(file).catch(() => undefined)));
    const present = files.filter((_, i) => stats[i]);
    const { take, end } = await prepareSnapshot(databaseUrl);
    try {
      let snapshot = '';
      const { stoppedMs } = await copyWhileSuspended({ pid, startTime }, present, directory, async () => {
        snapshot = await take();
      });
      setTimeout(end, SNAPSHOT_MS).unref();
      return { directory, stoppedMs, snapshot };
    } catch (error) {
      end();
      throw error;
    }
  } catch (error) {
    await rm(directory, { recursive: true, force: true });
    throw error;
  }
}

/** How long the exporting transaction stays open. The caller must import the snapshot within this time. */
const SNAPSHOT_MS = 60_000;
