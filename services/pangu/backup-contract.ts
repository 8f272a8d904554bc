/** Master methods for backups of the cluster. Part of `masterService`. */
import { z } from 'zod';
import { idempotentMethod } from '../kuafu/contract.ts';
import { ADMIN } from './access-contract.ts';
import { bytesSchema, idSchema, replicaSchema } from './contract-fields.ts';
import { FILE_KINDS } from './core/states.ts';

export const HOLD_MS_MAX = 24 * 3600_000;

const holdSchema = z.object({ holder: z.string(), untilMs: z.number() });
export type DeletionHold = z.infer<typeof holdSchema>;

export const backupMethods = {
  /**
   * Keeps the chunks of removed files on disk for the next `forMs`, and waits up to 30 seconds for running deletions to end. The same holder can
   * renew the hold, or end it with 0. Deletions continue when all holds have ended or expired. @returns all holds
   */
  holdDeletions: idempotentMethod({
    request: z.object({ holder: z.string().min(1).max(255), forMs: z.int().min(0).max(HOLD_MS_MAX) }),
    response: z.object({ holds: z.array(holdSchema) }),
    access: ADMIN,
  }),
  /**
   * Returns where a chunk can be read now, and a ticket to read it. Also works for a chunk of a removed file while its chunk files are still on
   * disk.
   * Errors: ENOENT (nothing is left of it), EIO (the length of a log's open chunk cannot be determined now).
   */
  findChunk: idempotentMethod({
    request: z.object({ chunk: idSchema }),
    response: z.object({
      chunk: idSchema,
      /** Absent if the file is removed. */
      kind: z.enum(FILE_KINDS).optional(),
      /** How many bytes are safe to read; for a log's open chunk, all acknowledged records. Absent if the file is removed. */
      length: bytesSchema.optional(),
      /** Raised by a master when the chunk's replicas change. Only chunks of random-access files have one. */
      version: z.int(),
      /** The stamp (write sequence number) that a replica of a random-access file must have reached. */
      stamp: z.int().optional(),
      /** Valid replicas come first. */
      replicas: z.array(replicaSchema),
      ticket: z.string().optional(),
    }),
    access: ADMIN,
  }),
};
