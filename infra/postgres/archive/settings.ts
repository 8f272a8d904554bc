/** `archive.json` in a local cluster's directory: whether and where the WAL of its Postgres is archived. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { archiveCommand } from '../../../services/archive/requests.ts';
import { hasErrno } from '../../../services/base/errno.ts';
import { writePrivateFile } from '../../directory/private-file.ts';

const settingsSchema = z.object({
  /** The cluster's directory when this was written, so that a copy of the directory does not write to the archive of the original. */
  clusterDir: z.string(),
  /** The backup directory. The archive is below `archive/` in it. */
  directory: z.string(),
  /** Retention: how far back a point-in-time restore can go. */
  keepMs: z.number().positive(),
  /** The WAL series (one unbroken run of WAL) that the archiver continues at its next start. If unset, it starts a new series. */
  series: z.string().optional(),
});
export type ArchiveSettings = z.output<typeof settingsSchema>;

export const archiveSettingsFile = (clusterDir: string): string => join(clusterDir, 'archive.json');

/** `undefined` if archiving is off. Synchronous, because each start of Postgres builds its command line from this. */
export function readArchiveSettings(clusterDir: string): ArchiveSettings | undefined {
  const settings = readFrom(clusterDir);
  if (!settings || settings.clusterDir === clusterDir) return settings;
  const isCopy = readFrom(settings.clusterDir)?.directory === settings.directory;
  return isCopy ? undefined : settings; // if the original is gone, the directory was moved
}

function readFrom(clusterDir: string): ArchiveSettings | undefined {
  try {
    return settingsSchema.parse(JSON.parse(readFileSync(archiveSettingsFile(clusterDir), 'utf8')));
  } catch (error) {
    if (hasErrno(error, 'ENOENT')) return undefined;
    throw error;
  }
}

export function writeArchiveSettings(clusterDir: string, settings: Omit<ArchiveSettings, 'clusterDir'>): void {
  writePrivateFile(archiveSettingsFile(clusterDir), `${JSON.stringify({ ...settings, clusterDir }, undefined, 2)}\n`);
}

/** Postgres archives the current WAL segment at least this often, even if it is not full. Bounds the data lost with a disk. */
const ARCHIVE_TIMEOUT_S = 60;

/** The Postgres settings that turn WAL archiving on. */
export const ARCHIVE_SETTINGS: Readonly<Record<string, string>> = {
  wal_level: 'replica',
  archive_mode: 'on',
  archive_command: archiveCommand(),
  archive_timeout: `${ARCHIVE_TIMEOUT_S}s`,
};

/** Extra settings for the command line of this cluster's Postgres: none while archiving is off. */
export const postgresArchiveSettings = (clusterDir: string): Readonly<Record<string, string>> =>
  readArchiveSettings(clusterDir) ? ARCHIVE_SETTINGS : {};
