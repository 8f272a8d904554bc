import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';

export const ARCHIVE_CODES = [
  'NoMoment', // the archive cannot restore this point in time
  'NotPossible', // the database cannot be archived, or not to this store
  'Damaged', // a file of the archive has changed since it was stored
  'RecoveryFailed', // Postgres could not replay the WAL
] as const;
export type ArchiveCode = (typeof ARCHIVE_CODES)[number];

export class ArchiveError extends FeitianError<ArchiveCode> {
  static readonly codes = ARCHIVE_CODES;
}

export const archiveStatusSchema = z.object({
  /** The time ranges that can be restored, oldest first. */
  moments: z.array(z.object({ fromMs: z.number(), toMs: z.number() })).optional(),
  /** When the newest base backup ended. */
  baseAtMs: z.number().optional(),
  /** The current problem, and when it began. `isBase`: WAL is being stored, but no new base backup can be made. */
  problem: z.object({ message: z.string(), sinceMs: z.number(), isBase: z.boolean().optional() }).optional(),
  /** Size of the WAL on Postgres's disk that is not archived yet. */
  waitingBytes: z.number().optional(),
});
export type ArchiveStatus = z.output<typeof archiveStatusSchema>;
