import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';

export const ARCHIVE_CODES = [
  'NoMoment', // a moment that the archive cannot bring back
  'NotPossible', // the database cannot be archived, or not at this place
  'Damaged', // a file of the archive has changed since it was stored
  'RecoveryFailed', // Postgres could not replay the log
] as const;
export type ArchiveCode = (typeof ARCHIVE_CODES)[number];

export class ArchiveError extends FeitianError<ArchiveCode> {
  static readonly codes = ARCHIVE_CODES;
}

export const archiveStatusSchema = z.object({
  /** The moments that can be restored, oldest first. */
  moments: z.array(z.object({ fromMs: z.number(), toMs: z.number() })).optional(),
  /** When the newest base backup ended. */
  baseAtMs: z.number().optional(),
  /** The current problem, and since when. `isBase`: the log is stored, but no new base backup can be made. */
  problem: z.object({ message: z.string(), sinceMs: z.number(), isBase: z.boolean().optional() }).optional(),
  /** Log on Postgres's disk that waits for the archive. */
  waitingBytes: z.number().optional(),
});
export type ArchiveStatus = z.output<typeof archiveStatusSchema>;
