/**
 * Master methods for random-access files. Part of `masterService`. `epoch` is the fencing number of the writer's lease. Chunk n contains the bytes
 * from n × chunkBytes on, and is created by the first write to it; missing chunks read as zeros. Each chunk has a version and a stamp (write
 * counter), and only replicas with the current value of both are read (core/random-replicas.ts).
 * Clients may cache the location of replicas for RANDOM_LOCATION_MS. A write that a replica has missed is not acknowledged before this time is over,
 * because a client might still read from that replica.
 */
import { z } from 'zod';
import { idempotentMethod } from '../kuafu/contract.ts';
import { BY_FILE_ID, WRITE_PATH } from './access-contract.ts';
import {
  bytesSchema,
  chunkBytesSchema,
  idSchema,
  nodeSchema,
  pathSchema,
  REPLICAS_MAX,
  replicaSchema,
  requestIdSchema,
  statSchema,
} from './contract-fields.ts';
import { pathResource } from './core/resources.ts';
import { stampSchema } from './random-chunk-contract.ts';
import { leaseFields } from './write-contract.ts';

export const RANDOM_LOCATION_MS = 2_000;
/** After an outage, chunk servers return one by one. Once the first is back, the others get this long before work continues without them. */
export const RANDOM_RETURN_MS = 5_000;
export const RANDOM_INDEXES_MAX = 1_024;

const indexSchema = z
  .int()
  .min(0)
  .max(2 ** 31 - 1);
const versionSchema = z.int().min(0);

const WRITE_TARGET = { operation: 'write', on: ({ to }: { to: string }, cluster: string): string => pathResource(to, cluster) } as const;

/** Where a chunk's replicas are. `wanted`: how many it should have. */
const locationSchema = z.object({
  chunk: idSchema,
  index: indexSchema,
  version: versionSchema,
  stamp: stampSchema,
  replicas: z.array(replicaSchema),
  wanted: z.int(),
  ticket: z.string().optional(),
});
export type RandomLocation = z.infer<typeof locationSchema>;

const openedSchema = z.object({ file: idSchema, epoch: bytesSchema, size: bytesSchema, chunkBytes: z.int(), minReplicas: z.int() });
export type RandomOpened = z.infer<typeof openedSchema>;

const writerFields = { file: idSchema, epoch: bytesSchema };
/** Fail instead of writing to the only chunk server that is up. See `WriteOptions.quorum`. */
const quorumSchema = z.boolean().optional();
const cloneTarget = { to: pathSchema, parents: z.boolean() };

export const randomMethods = {
  /** Creates a file without chunks; `w` and `wx` as in `create`. */
  randomCreate: idempotentMethod({
    request: z.object({
      file: idSchema,
      path: pathSchema,
      mode: z.enum(['w', 'wx']),
      chunkBytes: chunkBytesSchema.optional(),
      replicas: z.int().min(1).max(REPLICAS_MAX),
      minReplicas: z.int().min(1).max(REPLICAS_MAX),
      parents: z.boolean(),
      writer: leaseFields.writer,
    }),
    response: openedSchema,
    access: WRITE_PATH,
  }),
  /**
   * Takes the lease of an existing file. If the previous writer failed, the replicas are first made equal. Errors: ENOENT, EISDIR, EBADF (a file
   * of another kind), EBUSY, EIO.
   */
  randomOpen: idempotentMethod({
    request: z.object({ requestId: requestIdSchema, path: pathSchema, writer: leaseFields.writer }),
    response: openedSchema,
    access: WRITE_PATH,
  }),
  /**
   * Returns the chunk at `index`, created on its servers if it does not exist, and reserves quota for the file to grow to `end`. `lengthMax`, if
   * there is a quota: the size up to which the file may grow without another call.
   * Errors: ENOSPC, EIO, ESTALE, EDQUOT.
   */
  randomAllocate: idempotentMethod({
    request: z.object({
      ...writerFields,
      index: indexSchema,
      preferNode: nodeSchema.optional(),
      end: bytesSchema.optional(),
      quorum: quorumSchema,
    }),
    response: locationSchema.extend({ lengthMax: bytesSchema.optional() }),
    access: BY_FILE_ID,
  }),
  /** Returns the existing chunks among `indexes`. While the file is open for writing, all readers must try the replicas in the given order. */
  randomLocate: idempotentMethod({
    request: z.object({ file: idSchema, indexes: z.array(indexSchema).max(RANDOM_INDEXES_MAX) }),
    response: z.object({
      size: bytesSchema,
      open: z.boolean(),
      chunks: z.array(locationSchema.extend({ offset: bytesSchema, length: bytesSchema })),
    }),
    access: BY_FILE_ID,
  }),
  /**
   * Records the size of a file that has grown; with `close` it also releases the lease. With `grow` the writer asks before it grows the file: EDQUOT
   * if a quota forbids it. `stamps`: the stamp of the last acknowledged and synced write to each chunk. `lengthMax` as in `randomAllocate`: a quota
   * may have been set since.
   */
  randomCommit: idempotentMethod({
    request: z.object({
      ...writerFields,
      size: bytesSchema,
      close: z.boolean(),
      grow: z.boolean().optional(),
      stamps: z.array(z.object({ chunk: idSchema, stamp: stampSchema.unwrap() })).optional(),
    }),
    response: statSchema.extend({ lengthMax: bytesSchema.optional() }),
    access: BY_FILE_ID,
  }),
  /** Sets the file's length, and returns the writer's new epoch. `cutting`: the writer must truncate the last chunk, then call `randomCutDone`. */
  randomTruncate: idempotentMethod({
    request: z.object({ ...writerFields, requestId: requestIdSchema, length: bytesSchema }),
    response: z.object({ epoch: bytesSchema, cutting: z.boolean() }),
    access: BY_FILE_ID,
  }),
  randomCutDone: idempotentMethod({ request: z.object({ ...writerFields, length: bytesSchema }), access: BY_FILE_ID }),
  /** Deletes chunks, so that their ranges read as zeros. They are named by id, so a delayed call cannot hit newer chunks at the same index. */
  randomDiscard: idempotentMethod({
    request: z.object({ ...writerFields, chunks: z.array(idSchema).max(RANDOM_INDEXES_MAX) }),
    access: BY_FILE_ID,
  }),
  /**
   * Creates a clone of `file` that has no path yet, and is deleted unless it is published within a minute. The caller must also be allowed to
   * read `file`. With `epoch` the caller is its writer, and does not write until the reply.
   * Errors: ENOENT, EISDIR, EBADF (a file of another kind), EBUSY, ESTALE, EEXIST, EIO.
   */
  randomClonePrepare: idempotentMethod({
    request: z.object({ file: idSchema, epoch: bytesSchema.optional(), ...cloneTarget }),
    response: z.object({ clone: idSchema }),
    access: WRITE_TARGET,
  }),
  /** Gives a prepared clone its path. Errors: ENOENT, EEXIST, EDQUOT, EIO (it has expired). */
  randomClonePublish: idempotentMethod({
    request: z.object({ clone: idSchema, ...cloneTarget }),
    response: statSchema,
    access: WRITE_TARGET,
  }),
  /**
   * Makes `survivors` the only valid replicas of a chunk and gives them the next version. When this returns, the others are never read again. If the
   * chunk is already past `version`, only returns its current state. `stamp`: the stamp of the last acknowledged write. Errors: ESTALE, EIO (fewer
   * survivors than the file's `minReplicas`, or none of them answers).
   */
  bumpVersion: idempotentMethod({
    request: z.object({
      ...writerFields,
      chunk: idSchema,
      version: versionSchema,
      stamp: stampSchema,
      survivors: z.array(nodeSchema).min(1).max(REPLICAS_MAX),
      quorum: quorumSchema,
    }),
    response: locationSchema,
    access: BY_FILE_ID,
  }),
  /** Lists under-replicated chunks: those with fewer replicas than the file wants and the available servers allow. Draining servers do not count. */
  randomShort: idempotentMethod({
    request: z.object({ file: idSchema }),
    response: z.object({ indexes: z.array(indexSchema) }),
    access: BY_FILE_ID,
  }),
  /**
   * Repairs a chunk that is open for writing by adding a replica, in two calls. The first chooses the node `target`, and copies most of the chunk
   * while the writer continues; no `target` in the reply means nothing to do. The second passes `target` while no write is in progress, copies the
   * rest, and returns the chunk's new location (`place`).
   */
  randomMend: idempotentMethod({
    request: z.object({ ...writerFields, chunk: idSchema, version: versionSchema, stamp: stampSchema, target: nodeSchema.optional() }),
    response: z.object({ target: nodeSchema.optional(), place: locationSchema.optional() }),
    access: BY_FILE_ID,
  }),
};
