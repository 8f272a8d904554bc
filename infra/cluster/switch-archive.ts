/** Turns WAL archiving of the cluster's Postgres on and off. Runs in the launcher, for a request on its control socket. */
import { rm } from 'node:fs/promises';
import { MARKER, markerSchema } from '../../services/archive/stored-series.ts';
import { openStore, readJson, writeJson } from '../../services/backup/client.ts';
import { reasonOf } from '../../services/base/errors.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { ClusterError } from '../errors.ts';
import { archiveSettingsFile, readArchiveSettings, writeArchiveSettings } from '../postgres/archive/settings.ts';
import { archiveStatusFile } from '../postgres/archive/status.ts';
import { GRACE_MS } from '../supervisor/end-processes.ts';
import type { Supervisor } from '../supervisor/supervisor.ts';
import { ARCHIVER } from './archiver-process.ts';
import type { StartedCluster } from './start.ts';

export interface ArchivedCluster {
  layout: ClusterLayout;
  cluster: StartedCluster;
  supervisor: Supervisor;
}

/**
 * Archives to `directory`; without one, turns archiving off and keeps the existing archive. Restarts Postgres when archiving is turned on or off,
 * because Postgres reads `wal_level` and `archive_mode` only at its start.
 */
export async function switchArchive(
  { layout, cluster, supervisor }: ArchivedCluster,
  { directory, keepMs }: { directory?: string | undefined; keepMs: number },
): Promise<void> {
  if (!cluster.startArchiver)
    throw new ClusterError('BadConfig', 'the cluster uses the database of FEITIAN_DATABASE_URL, which Feitian cannot archive');
  const before = readArchiveSettings(layout.dir);
  if (directory !== undefined) {
    await claimArchiveDirectory(layout.dir, directory);
    const continuesSeries = before?.directory === directory && before.series !== undefined;
    writeArchiveSettings(layout.dir, { directory, keepMs, ...(continuesSeries ? { series: before.series } : {}) });
  } else {
    await rm(archiveSettingsFile(layout.dir), { force: true });
  }
  const isOn = directory !== undefined;
  if (isOn !== (before !== undefined)) await supervisor.find('postgres').restart();
  await supervisor.removeRole(ARCHIVER, GRACE_MS);
  await rm(archiveStatusFile(layout.dir), { force: true });
  if (isOn) await cluster.startArchiver();
}

/** Marks the directory as the archive of this cluster. This also checks that it is writable before anything changes. Errors: BadConfig. */
async function claimArchiveDirectory(clusterDir: string, directory: string): Promise<void> {
  const store = openStore(directory);
  try {
    const owner = (await readJson(store, MARKER, markerSchema))?.clusterDir;
    if (owner !== undefined && owner !== clusterDir && readArchiveSettings(owner)?.directory === directory)
      throw new ClusterError('BadConfig', `it is the archive of the cluster in ${owner}; choose another directory`);
    await writeJson(store, MARKER, { clusterDir });
  } catch (cause) {
    const why = reasonOf(cause);
    throw new ClusterError('BadConfig', `${directory} cannot be used for the archive: ${why}`, { cause });
  }
}
