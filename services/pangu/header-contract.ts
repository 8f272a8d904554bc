/** Chunk server methods that read the headers of chunk files, for chunks that have no row in the database. Part of `chunkServerService`. */
import { z } from 'zod';
import { idempotentMethod } from '../kuafu/contract.ts';
import { PEER } from './access-contract.ts';
import { bytesSchema, chunkBytesSchema, idSchema, nodeSchema, offsetSchema, originSchema } from './contract-fields.ts';

export const HEADERS_MAX = 2_000;

export const chunkHeaderSchema = z.object({
  chunk: idSchema,
  capacityBytes: chunkBytesSchema,
  /** How many bytes can be read. A chunk that was never sealed may have a few more. */
  length: offsetSchema,
  sealed: z.boolean(),
  changedAtMs: bytesSchema,
  /** The day on which the chunk was quarantined, if it is in quarantine. */
  quarantinedOn: z.string().optional(),
  origin: originSchema,
});
export type ChunkHeader = z.infer<typeof chunkHeaderSchema>;

export const headerMethods = {
  /**
   * Reads the headers of chunk files on all disks, including quarantined ones, and does not move the files. Chunks that do not exist are omitted.
   * `unreadable`: the header is damaged, or the chunk belongs to a random-access file, whose headers do not name the file.
   */
  headers: idempotentMethod({
    request: z.object({ node: nodeSchema, chunks: z.array(idSchema).max(HEADERS_MAX) }),
    response: z.object({ headers: z.array(chunkHeaderSchema), unreadable: z.array(z.object({ chunk: idSchema, reason: z.string() })) }),
    access: PEER,
  }),
};
