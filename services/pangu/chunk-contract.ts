/**
 * The service of a chunk server. Pangu's client calls it to write and read, other chunk servers to forward writes along a chain, masters to verify
 * and delete. Every request names its node, so that a server that has taken over another's port answers `WrongNode` and changes nothing.
 */
import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { defineService, idempotentMethod, method } from '../kuafu/contract.ts';
import { PEER, WITH_TICKET } from './access-contract.ts';
import { BLOCK_BYTES } from './contract.ts';
import { chunkBytesSchema, crcSchema, idSchema, nodeSchema, offsetSchema, originSchema, ticketSchema } from './contract-fields.ts';
import { storageMarkSchema } from './core/storage-mark.ts';
import { headerMethods } from './header-contract.ts';
import { logChunkMethods } from './log-contract.ts';
import { randomChunkMethods, stampSchema } from './random-chunk-contract.ts';

export const CHUNK_CODES = [
  'NoChunk', // this server does not have the chunk
  'BadChecksum', // the bytes on this server's disk do not match their checksum; details.offset
  'BadRange', // the append would leave a gap or change existing bytes, or the range is beyond the end; details.length
  'Sealed', // no more bytes can be appended
  'NoSpace', // the disk is full
  'DiskFailed', // the disk returned an error
  'WrongNode', // the request is meant for another node
  'NoTicket', // the caller has no valid ticket for this chunk; masters issue tickets
  'Draining', // the server is being drained and takes no new chunks
  'SourceFailed', // the source server did not return the bytes; details.node, details.cause (its code)
  'StaleVersion', // chunk of a random-access file: the caller or this server missed a change of its version; details.version
  'Copying', // chunk of a random-access file: it is shared with a clone, and its copy-on-write is not finished yet
  'WrongStorage', // a disk belongs to another database than the caller's, or has seen a newer state of it; nothing is deleted
  'ChainBroken', // the bytes are stored here, but a later server in the chain failed; details.node, details.cause (its code)
] as const;
export type ChunkCode = (typeof CHUNK_CODES)[number];

export class ChunkError extends FeitianError<ChunkCode> {
  static readonly codes = CHUNK_CODES;
}

/** Maximum size of one append: large enough to make the cost of the call small, small enough to be pipelined through a chain. */
export const TRANSFER_BYTES_MAX = 1024 * 1024;
export const READ_BYTES_MAX = 4 * TRANSFER_BYTES_MAX;
export const DELETE_MAX = 1_000;
export const INSPECT_MAX = 2_000;
export const CHUNK_SERVICE = 'pangu-chunk';

/** CRC32C of each piece of the RPC's binary attachment, which is cut at the chunk's block boundaries. */
const crcsSchema = z.array(crcSchema).max(READ_BYTES_MAX / BLOCK_BYTES + 1);

/** Where the records of a log writer's last executed call begin in this chunk. It tells a writer that got no reply whether the call ran. */
export const logMarkSchema = z.object({
  writer: idSchema,
  /** The writer's own call counter. */
  sequence: z.int().min(0),
  /** Offset in the chunk. */
  offset: offsetSchema,
});
export type LogMark = z.infer<typeof logMarkSchema>;

const diskMarkSchema = z.object({
  disk: z.string(),
  /** The storage mark (a database's id and generation) that the disk had before this call. */
  before: storageMarkSchema.optional(),
  /** Whether the disk accepted the new mark. */
  marked: z.boolean(),
  /** Ids of some of the disk's chunks, if it has chunks but had no mark. */
  sample: z.array(z.string()),
});
export type DiskMark = z.infer<typeof diskMarkSchema>;

/** Fields that a replica of an open chunk reports in addition to its length. */
const endFields = {
  /** The replica has everything that it ever acknowledged. Not set after a restart if something is damaged or was not synced. */
  certain: z.boolean().optional(),
  /** Where the last batch of a log begins. All records before it were acknowledged, even those that this replica has lost (core/log-end.ts). */
  settledLength: z.int().optional(),
};

export const chunkServerService = defineService(CHUNK_SERVICE, {
  errors: ChunkError,
  methods: {
    /**
     * Appends the attachment at `offset`, on this server and on all servers in `next`. The reply means that all of them have done it. The first
     * append creates the chunk.
     * Bytes that already exist are accepted if they are identical. `finish`: `sync` also syncs the bytes to disk; `seal` also seals the chunk,
     * and syncs it if `durable`.
     */
    append: method({
      request: z.object({
        node: nodeSchema,
        chunk: idSchema,
        capacityBytes: chunkBytesSchema,
        offset: offsetSchema,
        crcs: crcsSchema,
        finish: z.enum(['none', 'sync', 'seal']),
        durable: z.boolean(),
        next: z.array(z.object({ node: nodeSchema, address: z.string() })).max(16),
        ticket: ticketSchema,
        origin: originSchema,
      }),
      response: z.object({ length: z.int() }),
      access: WITH_TICKET,
    }),
    /** Seals a chunk at `length` (default: its current end) and drops later bytes. A sealed chunk can be sealed again at a smaller length. */
    seal: method({
      request: z.object({
        node: nodeSchema,
        chunk: idSchema,
        length: offsetSchema.optional(),
        durable: z.boolean(),
        ticket: ticketSchema,
        /** Set for a log's chunk once a master has stored the writers' last calls (`logMarkSchema`), so that this server may drop them. */
        forget: z.boolean().optional(),
      }),
      response: z.object({ length: z.int(), marks: z.array(logMarkSchema).optional(), ...endFields }),
      access: WITH_TICKET,
    }),
    /**
     * The state of a chunk that is being written. `length`: bytes on this server. `acknowledgedLength`: bytes known to be on every replica.
     * A reader takes the smallest `acknowledgedLength` of the replicas that answer: such bytes never disappear again.
     */
    chunkState: idempotentMethod({
      request: z.object({ node: nodeSchema, chunk: idSchema, ticket: ticketSchema }),
      response: z.object({
        length: z.int(),
        acknowledgedLength: z.int(),
        sealed: z.boolean(),
        /** Whether this server is the primary of a log's chunk, which orders the records. The primary's `acknowledgedLength` is authoritative. */
        leads: z.boolean().optional(),
        certain: endFields.certain,
      }),
      access: WITH_TICKET,
    }),
    /**
     * Copies the first `length` bytes of a sealed chunk from the server `from`, verifies, writes, seals and syncs them. Bytes that are already
     * here are kept.
     * Errors: SourceFailed, NoSpace, Draining, DiskFailed.
     */
    copy: idempotentMethod({
      request: z.object({
        node: nodeSchema,
        chunk: idSchema,
        capacityBytes: chunkBytesSchema,
        length: offsetSchema,
        from: z.object({ node: nodeSchema, address: z.string() }),
        /** @default no limit */
        bytesPerSecond: z.int().min(1).optional(),
        origin: originSchema,
      }),
      response: z.object({ copiedBytes: z.int() }),
      access: PEER,
    }),
    /** `draining`: the server takes no new chunks, because its node is about to be removed. The setting persists across restarts. */
    setDraining: idempotentMethod({ request: z.object({ node: nodeSchema, draining: z.boolean() }), access: PEER }),
    /** Until the server restarts, the disk takes no new chunks, and its chunks move to the others. Errors: DiskFailed, NoSpace (it is the last one). */
    retireDisk: idempotentMethod({ request: z.object({ node: nodeSchema, path: z.string() }), access: PEER }),
    /** Returns the bytes and the CRC32C of each piece, so that the reader can detect transmission errors too. */
    read: idempotentMethod({
      request: z.object({
        node: nodeSchema,
        chunk: idSchema,
        offset: offsetSchema,
        length: z.int().min(0).max(READ_BYTES_MAX),
        ticket: ticketSchema,
      }),
      response: z.object({ crcs: crcsSchema }),
      replyAttachment: true,
      access: WITH_TICKET,
    }),
    /** Returns the path of a sealed chunk's file. A reader on the same node opens the file directly if the operating system permits it. */
    localPath: idempotentMethod({
      request: z.object({ node: nodeSchema, chunk: idSchema, ticket: ticketSchema }),
      /** The location (`place`) is absent while the chunk is being written. */
      response: z.object({ place: z.object({ path: z.string(), dataOffset: z.int() }).optional() }),
      access: WITH_TICKET,
    }),
    /** Reads the first `length` bytes from disk and verifies their checksums. A chunk of a random-access file must also have reached `stampMin`. */
    verify: idempotentMethod({
      request: z.object({ node: nodeSchema, chunk: idSchema, length: offsetSchema, stampMin: stampSchema }),
      access: PEER,
    }),
    /**
     * Checks many replicas without reading their data: each must have a file with a valid header and at least `length` bytes. Chunks of random-access
     * files have no recorded length; they must match their own header, and have the given `version` and `stampMin`. The reply lists only replicas
     * with a problem, with the code that `verify` would fail with.
     */
    inspect: idempotentMethod({
      request: z.object({
        node: nodeSchema,
        chunks: z.array(z.object({ chunk: idSchema, length: offsetSchema })).max(INSPECT_MAX),
        randomChunks: z
          .array(z.object({ chunk: idSchema, capacityBytes: chunkBytesSchema, version: z.int().optional(), stampMin: stampSchema }))
          .max(INSPECT_MAX)
          .optional(),
      }),
      response: z.object({ problems: z.array(z.object({ chunk: z.string(), code: z.string(), reason: z.string() })) }),
      access: PEER,
    }),
    /** Repairs a sealed chunk's damaged blocks from other replicas. Errors: NoChunk, BadChecksum (a block has no good copy), DiskFailed. */
    mend: idempotentMethod({
      request: z.object({
        node: nodeSchema,
        chunk: idSchema,
        length: offsetSchema,
        others: z.array(z.object({ node: nodeSchema, address: z.string() })),
      }),
      response: z.object({ mendedBlocks: z.int() }),
      access: PEER,
    }),
    ...logChunkMethods,
    /** Writes the storage mark (core/storage-mark.ts) to the disks. The reply shows which belong to another database or a newer generation. */
    mark: idempotentMethod({
      request: z.object({
        node: nodeSchema,
        mark: storageMarkSchema,
        /** Disks that take the mark even if they have the mark of another database. */
        claim: z.array(z.string()).default([]),
      }),
      response: z.object({ disks: z.array(diskMarkSchema) }),
      access: PEER,
    }),
    /** Chunks that do not exist are ignored. Errors: WrongStorage. */
    delete: idempotentMethod({
      request: z.object({
        node: nodeSchema,
        chunks: z.array(idSchema).max(DELETE_MAX),
        /** The storage mark of the caller's database. */
        storage: storageMarkSchema.omit({ atMs: true }).optional(),
      }),
      access: PEER,
    }),
    /**
     * Moves chunks that have no row in the database to the quarantine of their disk, and deletes chunks that have been in quarantine for longer than
     * `keepMs`. A request for a quarantined chunk restores it. Chunks that do not exist are ignored.
     */
    quarantine: idempotentMethod({
      request: z.object({ node: nodeSchema, chunks: z.array(idSchema).max(DELETE_MAX), keepMs: z.int().min(0) }),
      response: z.object({ deleted: z.int() }),
      access: PEER,
    }),
    /** Lists the chunks on this server after `after`, ordered by id. `quarantined`: include those in quarantine. */
    list: idempotentMethod({
      request: z.object({
        node: nodeSchema,
        after: z.string().max(64).optional(),
        limit: z.int().min(1).max(10_000),
        quarantined: z.boolean().optional(),
      }),
      response: z.object({ chunks: z.array(z.string()), more: z.boolean() }),
      access: PEER,
    }),
    ...headerMethods,
    ...randomChunkMethods,
  },
});
export type ChunkServerContract = typeof chunkServerService;
