/** Master methods that recover files whose chunks are on disk but have no rows in the database (client/adopt.ts). Part of `masterService`. */
import { z } from 'zod';
import { idempotentMethod } from '../kuafu/contract.ts';
import { ADMIN } from './access-contract.ts';
import { bytesSchema, chunkBytesSchema, idSchema, nodeSchema, offsetSchema, pathSchema, REPLICAS_MAX } from './contract-fields.ts';
import { FILE_KINDS } from './core/states.ts';
import { chunkHeaderSchema, HEADERS_MAX } from './header-contract.ts';

const nodesSchema = z.array(nodeSchema).min(1).max(4096);

export const adoptMethods = {
  /**
   * Lists a node's chunk files that have no row in the database, ordered by id, after `after`. Leftovers of files that the database knows are not
   * listed: the masters' periodic cleanup deletes those. Errors: EIO (the node's chunk server is down).
   */
  unknownChunks: idempotentMethod({
    request: z.object({ node: nodeSchema, after: idSchema.optional(), limit: z.int().min(1).max(HEADERS_MAX) }),
    response: z.object({
      chunks: z.array(chunkHeaderSchema),
      unreadable: z.array(z.object({ chunk: idSchema, reason: z.string() })),
      /** Cursor for the next page; absent on the last page. */
      next: idSchema.optional(),
    }),
    access: ADMIN,
  }),
  /**
   * Seals and verifies, on all of these nodes, a chunk that has no row in the database. `length`: where to seal it; if absent, all bytes are kept.
   * @returns the replicas that are long enough; `damaged`: each of them has blocks with a wrong checksum. A chunk that has a row by now is not
   * changed.
   */
  secureChunk: idempotentMethod({
    request: z.object({ chunk: idSchema, nodes: nodesSchema, length: offsetSchema.optional() }),
    response: z.object({ length: offsetSchema, nodes: z.array(nodeSchema), damaged: z.boolean() }),
    access: ADMIN,
  }),
  /**
   * Creates a file's rows, in one transaction, from chunks that `secureChunk` has sealed. Ranges that no chunk covers cannot be read. A repeated call
   * returns the path of the file. Errors: EINVAL (gaps without `partial`, or some of the chunks already have rows), EDQUOT, ENOTDIR.
   */
  adoptFile: idempotentMethod({
    request: z.object({
      /** The directory in which the file is restored. */
      into: pathSchema,
      /** The file's id, if the chunk headers have it. `isPathCut`: `path` is only the end of the original path, which did not fit the headers. */
      file: idSchema.optional(),
      path: pathSchema.optional(),
      isPathCut: z.boolean().optional(),
      kind: z.enum(FILE_KINDS),
      chunkBytes: chunkBytesSchema,
      replicas: z.int().min(1).max(REPLICAS_MAX),
      createdAtMs: bytesSchema,
      modifiedAtMs: bytesSchema,
      chunks: z.array(z.object({ chunk: idSchema, offset: bytesSchema, length: offsetSchema.min(1), nodes: nodesSchema })).min(1),
      /** The size of the whole file, if bytes after the last chunk are missing too. @default the end of the last chunk */
      size: bytesSchema.optional(),
      partial: z.boolean().default(false),
    }),
    response: z.object({ path: z.string() }),
    access: ADMIN,
  }),
};
