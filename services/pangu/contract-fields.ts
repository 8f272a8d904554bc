/** Fields that several of Pangu's RPC contracts share, with their limits. */
import { z } from 'zod';
import { BLOCK_BYTES } from './contract.ts';
import { DISTANCES } from './core/replica-order.ts';
import { FILE_KINDS, FILE_STATES, INODE_TYPES } from './core/states.ts';

export const CHUNK_BYTES_MAX = 1024 * 1024 * 1024;
export const REPLICAS_MAX = 16;

/** Id of a file or a chunk. */
export const idSchema = z.string().regex(/^[0-9a-z-]{1,64}$/);
export const requestIdSchema = z.string().min(1).max(256);
/** A path. Its segments are validated later, when it is parsed. */
export const pathSchema = z.string().min(1).max(8192);
/** A digest has no colon, so it never equals a version that is made of a file's id. */
export const digestSchema = z.string().regex(/^[\w.-]{1,64}$/);
export const nodeSchema = z.string().min(1).max(255);
export const bytesSchema = z.int().min(0);
export const crcSchema = z.int().min(0).max(0xffff_ffff);
/** The chunk size of a file: the maximum length of each of its chunks. */
export const chunkBytesSchema = z.int().min(BLOCK_BYTES).max(CHUNK_BYTES_MAX).multipleOf(BLOCK_BYTES);
export const offsetSchema = z.int().min(0).max(CHUNK_BYTES_MAX);
/** A master's signed permission to access a chunk (core/ticket.ts), returned with its location. Masters and chunk servers need none. */
export const ticketSchema = z.string().max(128).optional();

/** The file that a chunk belongs to, for its header on disk (core/chunk-origin.ts). Sent only with the first bytes; older callers never send it. */
export const originSchema = z
  .object({
    file: idSchema,
    kind: z.enum(FILE_KINDS),
    path: pathSchema,
    isPathCut: z.boolean().optional(),
    index: z.int().min(0),
    offset: bytesSchema,
    madeAtMs: z.number(),
  })
  .optional();

/** A replica and its chunk server's current address, absent if the server is down. `distance` is measured from the caller's node. */
export const replicaSchema = z.object({ node: nodeSchema, address: z.string().optional(), distance: z.enum(DISTANCES).optional() });

export const statSchema = z.object({
  /** Masters of earlier versions don't send it. */
  id: idSchema.optional(),
  version: z.string().optional(),
  type: z.enum(INODE_TYPES),
  kind: z.enum(FILE_KINDS),
  size: bytesSchema,
  createdAtMs: z.number(),
  modifiedAtMs: z.number(),
  state: z.enum(FILE_STATES),
  chunkBytes: z.int(),
  replicas: z.int(),
  owner: z.string(),
});
