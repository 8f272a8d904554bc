import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import type { Problem } from '../base/problems.ts';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { rootResourceOf } from '../kuafu/resource-contract.ts';
import { carriedSchema, workStepSchema } from '../roles/steps-contract.ts';

/**
 * Long-running work on OTS tables, as workflows that can be watched, throttled and paused. A frontend (OTS server) starts one after a client's call,
 * or when items expire. Frontends also execute each *step*, which takes about a second and is never rolled back.
 */
export const OTS_WORKFLOWS = {
  addIndex: 'otsAddIndex',
  expire: 'otsExpire',
  export: 'otsExport',
  import: 'otsImport',
  restore: 'otsRestore',
} as const;
export type OtsWorkKind = keyof typeof OTS_WORKFLOWS;
const kind = z.enum(Object.keys(OTS_WORKFLOWS) as OtsWorkKind[]);

export const ITEMS_PER_SECOND_MAX = 1_000_000;
const rate = z.int().min(1).max(ITEMS_PER_SECOND_MAX);

/** The argument of each workflow; `carried` is the state that one run passes to the next (continue-as-new). */
export const otsWorkSchema = z.strictObject({
  user: z.string().min(1).max(100).default('default'),
  itemsPerSecond: rate.optional(),
  /** The table of an `addIndex` workflow, which backfills all its new indexes, or of an `expire` workflow. For tasks, it only decides who sees them. */
  table: z.string().min(1).optional(),
  /** For the other kinds: the id of the task that a call such as `ExportTableToPointInTime` has created. */
  task: z.string().min(1).optional(),
  carried: carriedSchema.optional(),
});
export type OtsWorkDocument = z.input<typeof otsWorkSchema>;
export type OtsWork = z.output<typeof otsWorkSchema>;

export function parseOtsWork(kind: OtsWorkKind, document: unknown): { ok: true; work: OtsWork } | { ok: false; problems: Problem[] } {
  const parsed = otsWorkSchema.safeParse(document ?? {});
  if (!parsed.success) return { ok: false, problems: parsed.error.issues.map(({ path, message }) => ({ path: path.join('.'), message })) };
  const needed = kind === 'addIndex' || kind === 'expire' ? 'table' : 'task';
  if (parsed.data[needed] === undefined) return { ok: false, problems: [{ path: needed, message: `must name a ${needed}` }] };
  return { ok: true, work: parsed.data };
}

/** @param subject the table or the task. Only one workflow of a kind runs for it at a time. */
export const otsWorkflowId = (kind: OtsWorkKind, subject: string): string => `ots-${kind === 'addIndex' ? 'add-index' : kind}-${subject}`;

/** How a frontend starts workflows. */
export interface OtsWorkPort {
  /** Does nothing if this work is running. */
  startOtsWork(kind: OtsWorkKind, document: OtsWorkDocument): Promise<void>;
}

export class OtsWorkError extends FeitianError<'WorkFailed'> {
  /** A retry would not help. The message says what the user can do. */
  static readonly codes = ['WorkFailed'] as const;
}

const stepRequest = z.object({
  kind,
  work: otsWorkSchema,
  cursor: z.string().optional(),
  stepMs: z.int(),
  objectsPerSecond: rate.optional(),
});
export type OtsStepRequest = z.output<typeof stepRequest>;

/** Workers are authorized by their Pangu rights, so their tokens need no new kind of resource, which older processes would reject in an upgrade. */
const WORKER_ACCESS = { operation: 'admin', on: rootResourceOf('pangu') };

export const otsWorkService = defineService('ots-work', {
  errors: OtsWorkError,
  methods: {
    /** Runs one step. `objects` in the response counts items. Errors: WorkFailed. */
    step: idempotentMethod({ request: stepRequest, response: workStepSchema, access: WORKER_ACCESS }),
    /** Records that a task has failed or was cancelled, and removes its partial results. */
    abandon: idempotentMethod({
      request: z.object({ kind, task: z.string(), reason: z.string(), isCancelled: z.boolean() }),
      access: WORKER_ACCESS,
    }),
  },
});

/** Answer of the query `progress`. */
export interface OtsWorkProgress {
  kind: OtsWorkKind;
  phase: 'running' | 'paused' | 'done' | 'failed' | 'cancelled';
  items: number;
  bytes: number;
  itemsPerSecond: number | null;
  message: string;
  startedAtMs: number;
  finishedAtMs?: number;
}
