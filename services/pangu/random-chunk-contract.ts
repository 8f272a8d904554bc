/**
 * Chunk server methods for random-access files, whose chunks are never sealed. Part of `chunkServerService`. A master raises a chunk's version when
 * it drops a replica, and each request has the version that its caller knows. If the server has another, one of the two is outdated, and the server
 * refuses with `StaleVersion`. So a late write can't change data, and a returning replica can't serve old data. A replica whose stamp (write sequence
 * number) is below the request's `stampMin` has missed writes, and is refused in the same way (core/random-replicas.ts). Stamps are optional in
 * requests, because a guest outlives upgrades, and its client may have none.
 */
import { z } from 'zod';
import { idempotentMethod, method } from '../kuafu/contract.ts';
import { PEER, WITH_TICKET } from './access-contract.ts';
import { chunkBytesSchema, crcSchema, idSchema, nodeSchema, offsetSchema, ticketSchema } from './contract-fields.ts';

export const RANDOM_VERSION_MAX = 0xffff_ffff;
/** Maximum size of one write, which is one record of the journal. */
export const RANDOM_TRANSFER_BYTES_MAX = 1024 * 1024;
/** Maximum number of chunks in one `randomClone`. */
export const RANDOM_CLONES_MAX = 512;

const versionSchema = z.int().min(0).max(RANDOM_VERSION_MAX);

export const stampSchema = z.int().min(0).optional();

const replicaFields = { node: nodeSchema, chunk: idSchema, version: versionSchema, stampMin: stampSchema };

/** The state of a replica. Replicas with the same digest have the same bytes; `end` is the offset after the last written byte. */
const replicaState = z.object({ stamp: z.int().min(0), end: offsetSchema, digest: crcSchema });
const changedSchema = z.object({ boot: z.string(), stampBefore: stampSchema });

/** Access: `PEER` admits only masters and chunk servers; `WITH_TICKET` needs a master's signed permission for the chunk. */
export const randomChunkMethods = {
  /** Creates a chunk of zeros on disk. An existing chunk with this version is not changed. */
  randomMake: idempotentMethod({ request: z.object({ ...replicaFields, capacityBytes: chunkBytesSchema }), access: PEER }),
  /**
   * Clones each chunk `from` as a new `chunk` with the first version, durably. The two share a file until one changes (copy-on-write). An existing
   * chunk is left alone. `from` must have `version` or a later one, and the caller must prevent writes to it meanwhile. Errors: Draining.
   */
  randomClone: idempotentMethod({
    request: z.object({
      node: nodeSchema,
      chunks: z.array(z.object({ from: idSchema, version: versionSchema, stampMin: stampSchema, chunk: idSchema })).max(RANDOM_CLONES_MAX),
    }),
    response: z.object({ failed: z.array(z.object({ chunk: idSchema, reason: z.string() })) }),
    access: PEER,
  }),
  /**
   * Writes the attachment to the chunk at `offset`, and syncs it if `durable`. Kuafu never repeats this call: a delayed copy could undo a later write
   * (see client/random-chunk.ts). The reply has the replica's previous stamp and the host's boot id; if that id changes, writes that were not durable
   * are lost. Errors: Copying (nothing was written yet; send the write again).
   */
  randomWrite: method({
    request: z.object({
      ...replicaFields,
      offset: offsetSchema,
      crc: crcSchema,
      stamp: stampSchema,
      durable: z.boolean(),
      ticket: ticketSchema,
    }),
    response: changedSchema,
    access: WITH_TICKET,
  }),
  /** Sets the chunk to zeros from `length` on; syncs it if `durable`. */
  randomCut: method({
    request: z.object({ ...replicaFields, length: offsetSchema, stamp: stampSchema, durable: z.boolean(), ticket: ticketSchema }),
    response: changedSchema,
    access: WITH_TICKET,
  }),
  /** Syncs all acknowledged writes to disk. */
  randomSync: idempotentMethod({
    request: z.object({ ...replicaFields, ticket: ticketSchema }),
    response: z.object({ boot: z.string() }),
    access: WITH_TICKET,
  }),
  randomRead: idempotentMethod({
    request: z.object({
      ...replicaFields,
      offset: offsetSchema,
      length: z.int().min(0).max(RANDOM_TRANSFER_BYTES_MAX),
      ticket: ticketSchema,
    }),
    response: z.object({ crc: crcSchema }),
    replyAttachment: true,
    access: WITH_TICKET,
  }),
  /** Sets the version of the chunk, on disk; never to an older one. */
  randomSetVersion: idempotentMethod({ request: z.object(replicaFields), response: replicaState, access: PEER }),
  /** The checksums of all blocks, four bytes each, little-endian. */
  randomSums: idempotentMethod({
    request: z.object({ ...replicaFields, ticket: ticketSchema }),
    response: replicaState,
    replyAttachment: true,
    access: WITH_TICKET,
  }),
  /**
   * Makes this replica equal to the one on `from`, which has version `version`, by fetching the blocks that differ. A missing replica is created with
   * version 0, which clients never use. With `ownVersion`, this replica must exist and keep that version, so that it takes no writes meanwhile. The
   * reply describes this replica. If the source was written meanwhile, they still differ. Errors: SourceFailed, NoSpace, DiskFailed.
   */
  randomPull: idempotentMethod({
    request: z.object({
      ...replicaFields,
      ownVersion: versionSchema.optional(),
      capacityBytes: chunkBytesSchema,
      from: z.object({ node: nodeSchema, address: z.string() }),
    }),
    response: replicaState.extend({ copiedBytes: z.int() }),
    access: PEER,
  }),
};
