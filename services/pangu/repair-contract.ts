/** The part of `masterService` for redundancy: the ledger (a log of replica losses and repairs), fsck, and running repairs. */
import { z } from 'zod';
import { idempotentMethod } from '../kuafu/contract.ts';
import { ADMIN, ADMIN_PATH } from './access-contract.ts';
import { bytesSchema, idSchema, nodeSchema, pathSchema } from './contract-fields.ts';
import { FSCK_KINDS } from './core/fsck.ts';
import { LEDGER_KINDS } from './core/ledger.ts';
import { repairSettingsSchema } from './core/repair-settings.ts';

export const LEDGER_LIMIT_MAX = 5_000;
export const FSCK_LIMIT_MAX = 10_000;

export const ledgerEntrySchema = z.object({
  /** Increasing, with gaps. */
  id: z.int(),
  atMs: z.number(),
  kind: z.enum(LEDGER_KINDS),
  chunk: z.string().optional(),
  node: z.string().optional(),
  bytes: bytesSchema,
  cause: z.string(),
});
export type LedgerEntry = z.infer<typeof ledgerEntrySchema>;

export const fsckProblemSchema = z.object({
  kind: z.enum(FSCK_KINDS),
  path: z.string(),
  chunk: z.string().optional(),
  nodes: z.array(z.string()),
  detail: z.string(),
});
export type FsckProblem = z.infer<typeof fsckProblemSchema>;

const fsckPageSchema = z.object({
  files: z.int(),
  chunks: z.int(),
  replicas: z.int(),
  bytes: bytesSchema,
  /** Bytes that were read from disk and verified. */
  verifiedBytes: bytesSchema,
  problems: z.array(fsckProblemSchema),
  /** Chunk servers that did not answer. */
  silent: z.array(z.string()).optional(),
  /** Cursor for the next page; absent on the last page. */
  next: idSchema.optional(),
});
export type FsckPage = z.infer<typeof fsckPageSchema>;

/** A chunk with fewer replicas than wanted. */
export const lackingSchema = z.object({
  chunk: idSchema,
  length: bytesSchema,
  /** Free space that a server needs to take a replica. */
  roomBytes: bytesSchema.optional(),
  nodes: z.array(nodeSchema),
  /** How many of these nodes are up. */
  up: z.int(),
});

const claimSchema = z.object({ holder: z.string(), untilMs: z.number() });

export const repairMethods = {
  /** Entries of the ledger, newest first. `before`: only entries older than the one with this id. */
  ledger: idempotentMethod({
    request: z.object({
      sinceMs: z.number().min(0).optional(),
      kinds: z.array(z.enum(LEDGER_KINDS)).optional(),
      node: nodeSchema.optional(),
      chunk: idSchema.optional(),
      before: z.int().optional(),
      limit: z.int().min(1).max(LEDGER_LIMIT_MAX),
    }),
    response: z.object({ entries: z.array(ledgerEntrySchema), more: z.boolean() }),
    access: ADMIN,
  }),
  /** Checks the files at and below a path, in id order, for incomplete chunks and for being held open by a writer that no longer exists. */
  fsckFiles: idempotentMethod({
    request: z.object({ path: pathSchema, after: idSchema.optional(), limit: z.int().min(1).max(FSCK_LIMIT_MAX) }),
    response: fsckPageSchema,
    access: ADMIN_PATH,
  }),
  /**
   * Checks the chunks of files at and below a path, ordered by id: whether their replicas are on disk and long enough. With `verify`, chunk
   * servers read every replica completely.
   */
  fsckChunks: idempotentMethod({
    request: z.object({
      path: pathSchema,
      after: idSchema.optional(),
      limit: z.int().min(1).max(FSCK_LIMIT_MAX),
      verify: z.boolean().default(false),
      /** Servers that were `silent` on an earlier page. They are not called again, so that each costs only one timeout. */
      silent: z.array(nodeSchema).optional(),
    }),
    response: fsckPageSchema,
    access: ADMIN_PATH,
  }),
  /** Under-replicated chunks that can be repaired now, those with the fewest replicas first. `chunks` and `bytes` are the totals. */
  lacking: idempotentMethod({
    request: z.object({ limit: z.int().min(1).max(FSCK_LIMIT_MAX) }),
    response: z.object({ lacking: z.array(lackingSchema), chunks: z.int(), bytes: bytesSchema }),
    access: ADMIN,
  }),
  /** Takes or renews a workflow's lease on repairs, during which the control loop copies nothing. `forMs` 0 releases it. Returns the current claim. */
  claimRepair: idempotentMethod({
    request: z.object({
      holder: z.string().min(1).max(255),
      forMs: z
        .int()
        .min(0)
        .max(24 * 3600_000),
    }),
    response: z.object({ claim: claimSchema.optional() }),
    access: ADMIN,
  }),
  /** The state of the elected master's repair loop: missing servers, what was under-replicated at the last check, and whether a workflow is needed. */
  controlState: idempotentMethod({
    response: z.object({
      /** The master that runs the control loop, if there is one. */
      holder: z.string().optional(),
      missed: z.array(z.object({ node: nodeSchema, goneAtMs: z.number(), deadAtMs: z.number().optional() })),
      lacking: z.object({ chunks: z.int(), bytes: bytesSchema, atMs: z.number() }).optional(),
      claim: claimSchema.optional(),
      repairWanted: z.boolean(),
    }),
    access: ADMIN,
  }),
  healingSettings: idempotentMethod({ response: repairSettingsSchema, access: ADMIN }),
  /** Changes only the given settings. */
  setHealing: idempotentMethod({
    request: z.object({ settings: repairSettingsSchema.partial() }),
    response: repairSettingsSchema,
    access: ADMIN,
  }),
};
