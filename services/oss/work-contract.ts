import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import type { Problem } from '../base/problems.ts';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { rootResourceOf } from '../kuafu/resource-contract.ts';
import { carriedSchema, workStepSchema } from '../roles/steps-contract.ts';

/**
 * Long-running work on objects, as workflows that can be watched, throttled and paused: `ossLifecycle` applies lifecycle rules, `ossCompact` frees
 * the space of deleted small objects, `ossEmpty` empties a bucket, and `ossImport` copies from another S3 service. An OSS process runs the work in
 * *steps* of a few seconds, and each step's progress is durable.
 */
export const OSS_WORK_KINDS = ['lifecycle', 'compact', 'empty', 'import'] as const;
export type OssWorkKind = (typeof OSS_WORK_KINDS)[number];
export const OSS_WORKFLOWS = {
  lifecycle: 'ossLifecycle',
  compact: 'ossCompact',
  empty: 'ossEmpty',
  import: 'ossImport',
} as const satisfies Record<OssWorkKind, string>;

export const OBJECTS_PER_SECOND_MAX = 1_000_000;
const rate = z.int().min(1).max(OBJECTS_PER_SECOND_MAX);

/** The argument of each workflow; `carried` is the state that one run passes to the next (continue-as-new). */
export const ossWorkSchema = z.strictObject({
  user: z.string().min(1).max(100).default('default'),
  objectsPerSecond: rate.optional(),
  /** The bucket to empty or to import into. For `lifecycle`: restricts the work to this bucket. */
  bucket: z.string().min(3).max(63).optional(),
  /** After emptying, also remove the bucket. */
  removeBucket: z.boolean().default(false),
  /** For `import`: the source. */
  from: z
    .strictObject({
      endpoint: z.url({ protocol: /^https?$/ }),
      region: z.string().min(1).default('us-east-1'),
      bucket: z.string().min(1),
      prefix: z.string().default(''),
      /** The access key and secret, encrypted by `feitian oss import`. Without them, requests are not signed. */
      credentials: z.string().optional(),
    })
    .optional(),
  carried: carriedSchema.optional(),
});
export type OssWorkDocument = z.input<typeof ossWorkSchema>;
export type OssWork = z.output<typeof ossWorkSchema>;

export function parseOssWork(kind: OssWorkKind, document: unknown): { ok: true; work: OssWork } | { ok: false; problems: Problem[] } {
  const parsed = ossWorkSchema.safeParse(document ?? {});
  if (!parsed.success) return { ok: false, problems: parsed.error.issues.map(({ path, message }) => ({ path: path.join('.'), message })) };
  const { bucket, from } = parsed.data;
  const problems: Problem[] = [];
  if (bucket === undefined && (kind === 'empty' || kind === 'import')) problems.push({ path: 'bucket', message: 'must name a bucket' });
  if (from === undefined && kind === 'import') problems.push({ path: 'from', message: 'must say where the objects are' });
  return problems.length > 0 ? { ok: false, problems } : { ok: true, work: parsed.data };
}

export type OssStep = z.output<typeof workStepSchema>;

export const OSS_WORK_CODES = [
  'NoSuchBucket',
  'WorkFailed', // an operator must act first; the message says how
] as const;

export class OssWorkError extends FeitianError<(typeof OSS_WORK_CODES)[number]> {
  static readonly codes = OSS_WORK_CODES;
}

/** An access key of another S3 service. Temporary credentials also have a session token. */
export const credentialsSchema = z.object({
  accessKeyId: z.string().min(1),
  secretAccessKey: z.string().min(1),
  sessionToken: z.string().min(1).optional(),
});

/** Only Feitian's own processes may call these methods. They are recognised by their admin right on Pangu, as in files-contract.ts. */
const WORKER_ACCESS = { operation: 'admin', on: rootResourceOf('pangu') };

export const ossWorkService = defineService('oss-work', {
  errors: OssWorkError,
  methods: {
    /** Runs one step. Errors: NoSuchBucket, WorkFailed. */
    step: idempotentMethod({
      request: z.object({
        kind: z.enum(OSS_WORK_KINDS),
        work: ossWorkSchema,
        cursor: z.string().optional(),
        stepMs: z.int(),
        objectsPerSecond: rate.optional(),
      }),
      response: workStepSchema,
      access: WORKER_ACCESS,
    }),
    /** Encrypts an access key of another service for the document of `ossImport`. */
    seal: idempotentMethod({
      request: credentialsSchema,
      response: z.object({ credentials: z.string() }),
      access: { operation: 'admin', on: rootResourceOf('oss') },
    }),
    /** The kinds of maintenance that are due and should be started now. */
    wanted: idempotentMethod({ response: z.object({ kinds: z.array(z.enum(OSS_WORK_KINDS)) }), access: WORKER_ACCESS }),
  },
});

/** Answer of the query `progress`. */
export interface OssWorkProgress {
  kind: OssWorkKind;
  phase: 'running' | 'paused' | 'done' | 'failed' | 'cancelled';
  objects: number;
  bytes: number;
  objectsPerSecond: number | null;
  message: string;
  startedAtMs: number;
  finishedAtMs?: number;
}

export interface StepRequest {
  kind: OssWorkKind;
  work: OssWork;
  cursor?: string | undefined;
  stepMs: number;
  objectsPerSecond?: number | undefined;
}
