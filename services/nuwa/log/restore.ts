import { join } from 'node:path';
import { type Clock, systemClock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import { RESTORE_ENTRY_TIME_MS } from '../core/member/tree.ts';
import type { GroupConfig } from '../core/raft/types.ts';
import { type StorageEnvironment, systemEnvironment } from './environment.ts';
import { makeDir, RESTORE_MARKER_FILE, syncDir } from './files.ts';
import type { LoadedSnapshot } from './port.ts';
import { openStorage } from './storage.ts';

/** `index` and `bytes` are the snapshot's last log index and its size; `read` returns a range of its file. */
export interface RestoreOptions {
  dir: string;
  /** Configuration of the new group. */
  config: GroupConfig;
  index: number;
  bytes: number;
  read: (offset: number, bytes: number) => Promise<Uint8Array>;
}

/**
 * Turns a backed-up snapshot into the files of one Nuwa server of a new Raft group. Fails if the directory has files that do not come from a restore.
 *
 * The snapshot gets the configuration of the new group, because a server that joins later calls the members of the snapshot that it fetches. The first
 * entry after it has that configuration too, and marks the restore. This entry is identical on all new servers, so their logs match before
 * they have communicated. They start in the term of the snapshot without a vote, because nobody in the new group has voted yet.
 *
 * While this runs, the files temporarily look like those of an empty server. So a marker file exists until all
 * files are durable. While it exists, no server starts from the directory, and the restore can be repeated.
 */
export async function restoreServerFiles(
  { dir, config, index, bytes, read }: RestoreOptions,
  log: Logger,
  clock: Clock = systemClock,
  environment: StorageEnvironment = systemEnvironment,
): Promise<LoadedSnapshot> {
  const { files } = environment;
  await makeDir(dir, files);
  const existing = await files.list(dir);
  if (existing.length > 0 && !existing.includes(RESTORE_MARKER_FILE))
    throw new Error(`${dir} is not empty; restore each server into an empty directory`);
  const markerFile = await files.open(join(dir, RESTORE_MARKER_FILE), 'w', 0o600);
  await markerFile.close();
  await syncDir(dir, files);
  for (const name of existing) if (name !== RESTORE_MARKER_FILE) await files.remove(join(dir, name));
  const storage = await openStorage({ dir, initialConfig: config, restoring: true }, log, clock, environment);
  let loaded: LoadedSnapshot;
  try {
    loaded = await storage.installSnapshot(index, bytes, read, config);
    const { term } = loaded.mark;
    // The entry's time is a sentinel (0) that marks the restore. Times of entries never decrease, so any real clock time can follow it. A server with
    // new files normally asks its peers before it votes; marking the files' identity (`birth`) as a voter's skips that.
    const entry = { index: index + 1, term, kind: 'config' as const, timeMs: RESTORE_ENTRY_TIME_MS, data: new Uint8Array(), config };
    await storage.birth.becomeVoter();
    await storage.write([{ seq: 1, hardState: { term, vote: undefined }, entries: [entry] }]);
  } finally {
    await storage.close();
  }
  await files.remove(join(dir, RESTORE_MARKER_FILE));
  await syncDir(dir, files);
  return loaded;
}
