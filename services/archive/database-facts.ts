import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isSegment, SEGMENT_BYTES, timelineOf } from './log-names.ts';

export interface DatabaseFacts {
  /** The unique identifier that Postgres gave the database. */
  system: string;
  /** Number of the branch of its history. Each restore starts a new one. */
  timeline: number;
  segmentBytes: number;
}

/** Reads the files, because Postgres answers no queries while it stops, and that is when it hands over the end of its log. */
export async function readDatabaseFacts(dataDir: string): Promise<DatabaseFacts> {
  // The identifier is the first field in all versions of Postgres.
  const system = (await readFile(join(dataDir, 'global', 'pg_control'))).readBigUInt64LE(0).toString();
  const newest = (await readdir(join(dataDir, 'pg_wal'))).filter(isSegment).sort().at(-1);
  if (newest === undefined) return { system, timeline: 1, segmentBytes: SEGMENT_BYTES };
  return { system, timeline: timelineOf(newest), segmentBytes: (await stat(join(dataDir, 'pg_wal', newest))).size };
}

/** Whether an entry at the top of a data directory belongs to the database. The others are those of restores, and of the file system. */
export const isDatabaseEntry = (name: string): boolean => !name.startsWith('postgres.') && name !== 'lost+found';
