/** Methods of chunk servers (`logChunkMethods`) and masters (`logMethods`) for log files. A chunk's primary replica orders the writers' records. */
import { z } from 'zod';
import { idempotentMethod, method } from '../kuafu/contract.ts';
import { BY_FILE_ID, PEER, resourceOfPath, WITH_TICKET } from './access-contract.ts';
import {
  bytesSchema,
  chunkBytesSchema,
  crcSchema,
  idSchema,
  nodeSchema,
  originSchema,
  pathSchema,
  REPLICAS_MAX,
  replicaSchema,
  ticketSchema,
} from './contract-fields.ts';

/** Maximum size of the records in one call. Each append costs one disk sync, so records that arrive meanwhile are sent together. */
export const LOG_CALL_BYTES_MAX = 1024 * 1024;

export const logChunkMethods = {
  /**
   * Sent to the primary of a log's chunk. Appends the attachment, some records of one writer, contiguously to the chunk on all replicas, and replies
   * once it is on all their disks. A writer has one call in progress at a time; a repeated call gets the same answer. Errors: Sealed (the chunk is
   * full, a replica failed, or this server was restarted: a master allocates the next chunk), ChainBroken, BadRange (no longer the writer's last
   * call), NoSpace, DiskFailed.
   */
  appendRecords: method({
    request: z.object({
      node: nodeSchema,
      chunk: idSchema,
      capacityBytes: chunkBytesSchema,
      writer: idSchema,
      /** The writer's own call counter. */
      sequence: z.int().min(0),
      crc: crcSchema,
      /** The other replicas; always the same for one chunk. */
      others: z.array(z.object({ node: nodeSchema, address: z.string() })).max(REPLICAS_MAX),
      /** The chunk is full at this length, because a quota has no space for more. Always the same for one chunk. */
      lengthMax: bytesSchema.optional(),
      ticket: ticketSchema,
      origin: originSchema,
    }),
    response: z.object({ offset: bytesSchema }),
    access: WITH_TICKET,
  }),
  /** Sent by the primary to the other replicas: the next batch of calls. */
  appendBatch: method({
    request: z.object({
      node: nodeSchema,
      chunk: idSchema,
      capacityBytes: chunkBytesSchema,
      offset: bytesSchema,
      crcs: z.array(crcSchema),
      calls: z.array(z.object({ writer: idSchema, sequence: z.int().min(0), length: bytesSchema })),
      origin: originSchema,
    }),
    access: PEER,
  }),
};

/** The open chunk of a log, to which records are appended. */
export const logChunkSchema = z.object({
  chunk: idSchema,
  index: z.int(),
  /** Offset of the chunk in the file. */
  offset: bytesSchema,
  primary: nodeSchema,
  replicas: z.array(replicaSchema),
  /** Less than `chunkBytes` if a quota limits the log. */
  lengthMax: bytesSchema.optional(),
  ticket: z.string().optional(),
});
export type LogChunkLocation = z.infer<typeof logChunkSchema>;

const logLocationSchema = logChunkSchema.extend({
  file: idSchema,
  chunkBytes: bytesSchema,
  /** The writer's last known call in sealed chunks, and the offset of its records in the file. */
  mark: z.object({ sequence: z.int(), offset: bytesSchema }).optional(),
});
export type LogLocation = z.infer<typeof logLocationSchema>;

export const logMethods = {
  /** Creates a log if the path does not exist, with the id that the caller chose. Errors: EBADF (a file of another kind), EISDIR, ENOSPC, EIO. */
  openLog: idempotentMethod({
    request: z.object({
      file: idSchema,
      path: pathSchema,
      chunkBytes: chunkBytesSchema.optional(),
      replicas: z.int().min(1).max(REPLICAS_MAX),
      minReplicas: z.int().min(1).max(REPLICAS_MAX),
      parents: z.boolean(),
    }),
    response: logLocationSchema,
    access: { operation: 'write', on: resourceOfPath },
  }),
  /**
   * Called when the chunk is full or one of its servers does not answer. Seals the chunk at the acknowledged length and allocates the next one,
   * with space for `bytes`.
   * Errors: ENOENT, EIO, EDQUOT (details.mark as in the reply).
   */
  continueLog: idempotentMethod({
    request: z.object({
      file: idSchema,
      chunk: idSchema,
      writer: idSchema,
      exclude: z.array(nodeSchema).max(4096),
      bytes: bytesSchema.optional(),
    }),
    response: logLocationSchema,
    access: BY_FILE_ID,
  }),
  /**
   * Sent by the primary when the first records of a chunk, `length` bytes, are on all disks. It may acknowledge them only if the reply says `open`.
   * After this call, a replica with fewer bytes has lost data; before it, a replica may simply not know the chunk yet.
   */
  confirmLogChunk: idempotentMethod({
    request: z.object({ chunk: idSchema, length: bytesSchema }),
    response: z.object({ open: z.boolean() }),
    access: PEER,
  }),
};
