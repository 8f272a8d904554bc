/**
 * The service of a master, for Pangu's client. Masters keep no state between calls, so any master can answer any call.
 * Each call can be repeated after a lost reply: reads change nothing; files are created with an id that the caller chose; commits set absolute
 * values; all others have a `requestId`, under which the first result is stored.
 */
import { z } from 'zod';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { ADMIN, BY_FILE_ID, PEER, READ_PATH, WRITE_PATH } from './access-contract.ts';
import { adoptMethods } from './adopt-contract.ts';
import { backupMethods } from './backup-contract.ts';
import { PanguError } from './contract.ts';
import {
  bytesSchema,
  chunkBytesSchema,
  digestSchema,
  idSchema,
  nodeSchema,
  pathSchema,
  REPLICAS_MAX,
  replicaSchema,
  requestIdSchema,
  statSchema,
} from './contract-fields.ts';
import { pathResource, publicationResources } from './core/resources.ts';
import { CHUNK_STATES } from './core/states.ts';
import { logMethods } from './log-contract.ts';
import { namespaceMethods, serverSchema } from './namespace-contract.ts';
import { randomMethods } from './random-contract.ts';
import { repairMethods } from './repair-contract.ts';
import { reportMethods } from './report-contract.ts';
import { leaseFields, writeMethods } from './write-contract.ts';

export type { ChunkServerState } from './namespace-contract.ts';

export const READDIR_LIMIT_MAX = 5_000;

/** Rate limit of one copy. @default no limit */
const rateSchema = z.int().min(1).optional();

export type Replica = z.infer<typeof replicaSchema>;

/** Compact list of files in one directory, as pairs of old and new name, so that a hundred thousand files fit into a request. */
const manyFilesSchema = z.object({ directory: pathSchema, names: z.array(z.tuple([z.string(), z.string()])) });
export type ManyFiles = z.infer<typeof manyFilesSchema>;

/** Files in one directory that must have a certain version, as old name, new name and version. */
const versionedFilesSchema = z.object({ directory: pathSchema, names: z.array(z.tuple([z.string(), z.string(), z.string()])) });
export type VersionedFiles = z.infer<typeof versionedFilesSchema>;

const publicationSchema = z.object({
  directory: pathSchema,
  files: z.union([z.array(z.object({ from: pathSchema, name: z.string() })), manyFilesSchema]),
  overwrite: z.boolean().default(false),
  /** Move the replaced directory to the trash. */
  useTrash: z.boolean().optional(),
});

export const allocationSchema = z.object({
  chunk: idSchema,
  index: z.int(),
  replicas: z.array(replicaSchema),
  ticket: z.string().optional(),
});
export type Allocation = z.infer<typeof allocationSchema>;

export const locatedChunkSchema = z.object({
  chunk: idSchema,
  offset: bytesSchema,
  length: bytesSchema,
  replicas: z.array(replicaSchema),
  /** The master's signed permission to read the chunk, if chunk servers require one. */
  ticket: z.string().optional(),
  /** The chunk is being written and may be longer than `length` by now. Its servers know how much of it can be read (`chunkState`). */
  open: z.boolean().optional(),
  /** The node that orders the records of a log. */
  primary: nodeSchema.optional(),
});
export type LocatedChunk = z.infer<typeof locatedChunkSchema>;

/** What a writer reports about a chunk: its range in the file, and the replicas that do not have all bytes. */
export const writtenChunkSchema = z.object({
  chunk: idSchema,
  offset: bytesSchema,
  length: bytesSchema,
  state: z.enum(CHUNK_STATES),
  lost: z.array(nodeSchema).default([]),
});
export type WrittenChunk = z.input<typeof writtenChunkSchema>;

export const heldReplicaSchema = z.object({
  chunk: idSchema,
  length: bytesSchema,
  state: z.enum(CHUNK_STATES),
  /** The file was removed; this chunk is deleted automatically. */
  removed: z.boolean(),
  /** The chunk has fewer replicas than wanted and possible, so a repair will copy it. */
  lacking: z.boolean().default(false),
  nodes: z.array(nodeSchema),
});
export type HeldReplica = z.infer<typeof heldReplicaSchema>;

/**
 * The result of copying or moving a replica. `done`: the new one exists, and a moved one is removed; `gone`: there is nothing to do (any more);
 * `open`: the chunk is being written; `noTarget`: no server can take it; `failed`: see `reason`. Only `done` and `gone` can have changed anything.
 */
export const copyOutcomeSchema = z.object({
  outcome: z.enum(['done', 'gone', 'open', 'noTarget', 'failed']),
  bytes: bytesSchema.default(0),
  node: nodeSchema.optional(),
  reason: z.string().optional(),
});
export type CopyOutcome = z.input<typeof copyOutcomeSchema>;

export const HELD_REPLICAS_LIMIT_MAX = 5_000;

export const masterService = defineService('pangu-master', {
  errors: PanguError,
  methods: {
    stat: idempotentMethod({ request: z.object({ path: pathSchema }), response: statSchema, access: READ_PATH }),
    /** Entries after `after`, ordered by name. */
    readdir: idempotentMethod({
      request: z.object({ path: pathSchema, after: z.string().optional(), limit: z.int().min(1).max(READDIR_LIMIT_MAX) }),
      response: z.object({ entries: z.array(statSchema.extend({ name: z.string() })), more: z.boolean() }),
      access: READ_PATH,
    }),
    /** Returns a file's chunks in order, up to the length that readers may see. `near`: the reader's node. */
    open: idempotentMethod({
      request: z.object({ path: pathSchema, near: nodeSchema.optional() }),
      response: z.object({ file: idSchema, stat: statSchema, chunks: z.array(locatedChunkSchema) }),
      access: READ_PATH,
    }),
    /** Works like `open`, by file id, so it still finds a file that was renamed. ENOENT if it was deleted permanently. */
    locate: idempotentMethod({
      /** `settle`: asks the master to determine the length of this open chunk of a log, because its primary replica does not answer. */
      request: z.object({ file: idSchema, near: nodeSchema.optional(), settle: idSchema.optional() }),
      /** `settled`: the length of the chunk `settle` includes everything that was acknowledged until now. */
      response: z.object({ chunks: z.array(locatedChunkSchema), settled: z.boolean().optional() }),
      access: BY_FILE_ID,
    }),
    /** Creates a file and its first chunk. */
    create: idempotentMethod({
      request: z.object({
        file: idSchema,
        path: pathSchema,
        mode: z.enum(['w', 'wx']),
        /** @default the setting of the nearest parent directory, else CHUNK_BYTES_DEFAULT */
        chunkBytes: chunkBytesSchema.optional(),
        replicas: z.int().min(1).max(REPLICAS_MAX),
        /** @default 1 */
        minReplicas: z.int().min(1).max(REPLICAS_MAX).optional(),
        parents: z.boolean(),
        preferNode: nodeSchema.optional(),
        writer: leaseFields.writer,
      }),
      response: allocationSchema.extend({ epoch: bytesSchema, chunkBytes: bytesSchema }),
      access: WRITE_PATH,
    }),
    /** Allocates another chunk for an open file. A repeated call with the same `index` returns the same chunk. */
    allocate: idempotentMethod({
      request: z.object({
        file: idSchema,
        index: z.int().min(0),
        preferNode: nodeSchema.optional(),
        exclude: z.array(nodeSchema).max(4096),
        /** Bytes of the file that the writer has accepted so far. Fails with EDQUOT now if they exceed a quota. */
        written: bytesSchema.optional(),
        /** Offset of the new chunk in the file. A master needs it to close the file if the writer fails. */
        offset: bytesSchema.optional(),
        epoch: leaseFields.epoch,
      }),
      response: allocationSchema,
      access: BY_FILE_ID,
    }),
    /** Records what was written. `close` also closes the file: unrecorded chunks are deleted, and a file written in mode `w` appears at its path. */
    commit: idempotentMethod({
      request: z.object({
        file: idSchema,
        chunks: z.array(writtenChunkSchema),
        close: z.boolean(),
        epoch: leaseFields.epoch,
        digest: digestSchema.optional(),
      }),
      response: statSchema,
      access: BY_FILE_ID,
    }),
    /** Cancels writing an open file. */
    abandon: idempotentMethod({ request: z.object({ file: idSchema }), access: BY_FILE_ID }),
    mkdir: idempotentMethod({
      request: z.object({ requestId: requestIdSchema, path: pathSchema, recursive: z.boolean() }),
      access: WRITE_PATH,
    }),
    rename: idempotentMethod({
      request: z.object({ requestId: requestIdSchema, from: pathSchema, to: pathSchema }),
      access: { operation: 'write', on: ({ from, to }, cluster) => [pathResource(from, cluster), pathResource(to, cluster)] },
    }),
    remove: idempotentMethod({
      request: z.object({
        requestId: requestIdSchema,
        path: pathSchema,
        /** What may be removed. `file`: one file; `one`: a file or an empty directory; `tree`: anything with everything below it. */
        what: z.enum(['file', 'one', 'tree']),
        force: z.boolean(),
        /** Delete permanently, without the trash. */
        skipTrash: z.boolean(),
      }),
      access: WRITE_PATH,
    }),
    publish: idempotentMethod({
      request: z.object({ publishId: requestIdSchema, publications: z.array(publicationSchema) }),
      access: { operation: 'write', on: ({ publications }, cluster) => publicationResources(publications, cluster) },
    }),
    /**
     * Like `publish`, and the participants' changes are in the same transaction. The attachment has them as JSON, by participant, beside `trees` (`packTrees`). This is a method
     * of its own, because older masters would ignore new fields. Participants check no permissions, so the caller must be an administrator.
     */
    publishWith: idempotentMethod({
      request: z.object({
        publishId: requestIdSchema,
        publications: z.array(
          publicationSchema.extend({
            overwrite: z.union([z.boolean(), z.literal('parts')]),
            ending: z.string().optional(),
            isTree: z.boolean().optional(),
            versioned: z.array(versionedFilesSchema).optional(),
          }),
        ),
      }),
      access: ADMIN,
    }),
    ...namespaceMethods,
    ...reportMethods,
    ...adoptMethods,
    ...repairMethods,
    ...writeMethods,
    ...logMethods,
    ...randomMethods,
    ...backupMethods,
    /** `dropped`: the master found the damage too and removed the replica from the chunk's list. Its file is deleted in the background. */
    reportBadReplica: idempotentMethod({
      request: z.object({ chunk: idSchema, node: nodeSchema, reason: z.string().max(1000) }),
      response: z.object({ dropped: z.boolean() }),
      access: BY_FILE_ID,
    }),
    /** All chunk servers that are registered or have replicas, and the largest number of replicas that a file wants, with the path of such a file. */
    servers: idempotentMethod({
      response: z.object({ servers: z.array(serverSchema), replicasMax: z.int(), replicasMaxPath: z.string().optional() }),
      access: ADMIN,
    }),
    /** Starts or cancels draining a chunk server. The server stores this itself. Errors: EIO (it is down). */
    setDraining: idempotentMethod({ request: z.object({ node: nodeSchema, draining: z.boolean() }), access: ADMIN }),
    /** Retires a disk of a chunk server until that server restarts. Errors: EIO (the server is down, has no such disk, or has no other disk). */
    retireDisk: idempotentMethod({ request: z.object({ node: nodeSchema, path: z.string() }), access: ADMIN }),
    /** The replicas on a node, ordered by chunk. */
    heldReplicas: idempotentMethod({
      request: z.object({ node: nodeSchema, after: idSchema.optional(), limit: z.int().min(1).max(HELD_REPLICAS_LIMIT_MAX) }),
      response: z.object({ replicas: z.array(heldReplicaSchema), more: z.boolean() }),
      access: ADMIN,
    }),
    /**
     * Moves a replica from `from` to `to`, or to the most suitable node. With `seal`, which works only on a draining server, an open chunk is sealed
     * and then moved; its writer continues in a new chunk.
     */
    moveReplica: idempotentMethod({
      request: z.object({
        chunk: idSchema,
        from: nodeSchema,
        to: nodeSchema.optional(),
        seal: z.boolean().default(false),
        bytesPerSecond: rateSchema,
      }),
      response: copyOutcomeSchema,
      access: ADMIN,
    }),
    /** Sealed chunks with fewer replicas than their file wants and the available servers could have, ordered by id. */
    underReplicated: idempotentMethod({
      request: z.object({ after: idSchema.optional(), limit: z.int().min(1).max(HELD_REPLICAS_LIMIT_MAX) }),
      response: z.object({ chunks: z.array(idSchema), more: z.boolean() }),
      access: ADMIN,
    }),
    /** Creates one more replica of a chunk that has too few; it is copied from `source` if possible. */
    replicate: idempotentMethod({
      request: z.object({ chunk: idSchema, to: nodeSchema.optional(), source: nodeSchema.optional(), bytesPerSecond: rateSchema }),
      response: copyOutcomeSchema,
      access: ADMIN,
    }),
    /** Keys with which chunk servers verify tickets. Secret: for masters and chunk servers only. */
    ticketKeys: idempotentMethod({
      response: z.object({ keys: z.array(z.object({ id: z.string(), secret: z.instanceof(Uint8Array) })) }),
      access: PEER,
    }),
    /** How many chunks of this node have no replica on another node that is up. */
    countLastReplicas: idempotentMethod({
      request: z.object({ node: nodeSchema }),
      response: z.object({ chunks: z.int() }),
      access: ADMIN,
    }),
    /** Removes a node that has left from the list of missing nodes. Errors: EINVAL (the node is up, or has replicas). */
    forgetNode: idempotentMethod({ request: z.object({ node: nodeSchema }), access: ADMIN }),
  },
});
export type MasterContract = typeof masterService;

export const MASTER_SERVICE = 'pangu-master';
