import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isSegment, SEGMENT_BYTES, timelineOf } from './log-names.ts';

export interface DatabaseIdentity {
  /** Postgres's system identifier, unique per data directory. */
  system: string;
  /** WAL timeline. Each restore starts a new one. */
  timeline: number;
  segmentBytes: number;
}

/** Identifies a Postgres server from its data directory, because Postgres answers no queries during shutdown, when it archives its last WAL. */
export async function readDatabaseIdentity(dataDir: string): Promise<DatabaseIdentity> {
  // The system identifier is the first field of `pg_control` in all versions of Postgres.
  const system = (await readFile(join(dataDir, 'global', 'pg_control'))).readBigUInt64LE(0).toString();
  const newest = (await readdir(join(dataDir, 'pg_wal'))).filter(isSegment).sort().at(-1);
  if (newest === undefined) return { system, timeline: 1, segmentBytes: SEGMENT_BYTES };
  return { system, timeline: timelineOf(newest), segmentBytes: (await stat(join(dataDir, 'pg_wal', newest))).size };
}

/** Whether a top-level entry of a data directory belongs to the database, rather than to a restore or to the file system. */
export const isDatabaseEntry = (name: string): boolean => !name.startsWith('postgres.') && name !== 'lost+found';
