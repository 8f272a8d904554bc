/**
 * The inputs of `fuxiJob` that are no whole document: one in a source, a part of one, or that of an earlier job.
 * The first run writes the document, and continues as a run whose input that is.
 */

import { z } from 'zod';
import { DEFAULT_GROUP } from './groups-contract.ts';
import { namesSource } from './source-contract.ts';

const RERUN_KINDS = ['retry', 'promote', 'runAgain'] as const;
export type RerunKind = (typeof RERUN_KINDS)[number];

/** The type of the failure of a retry whose failed run was retried or run again before. */
export const ALREADY_RETRIED = 'AlreadyRetried';

/** Key in a job's memo for the id of the run whose unfinished work it does again from the start. */
export const RERUN_MEMO = 'feitianRerunOf';

/** Zod's own patterns are frozen in workflows, where `z.guid` would fail. */
const RUN_ID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

export const runIdSchema = z.string().regex(RUN_ID, 'must be a run id');
const idSchema = z.string().min(1).optional();

export const rerunSchema = z
  .strictObject({
    /** The workflow id of a failed job, which goes on with its unfinished tasks. */
    retry: idSchema,
    /** The workflow id of a trial, whose outputs are published. */
    promote: idSchema,
    /** The workflow id of a job that has ended, which runs with the same document, programs and date. */
    runAgain: idSchema,
    /** It is needed if this workflow has the same id. @default the last run with that id */
    runId: runIdSchema.optional(),
    /** With `retry`: this task and those after it run again, even if the job has succeeded. */
    from: z.string().optional(),
    /** With `runAgain`: no task is skipped. */
    fresh: z.boolean().optional(),
    /** It must be that of the job. The gate fills in a member's team. */
    quotaGroup: z.string().default(DEFAULT_GROUP),
    user: z.string().optional(),
  })
  .refine((request) => rerunsIn(request).length === 1, `needs exactly one of the fields ${RERUN_KINDS.join(', ')}`)
  .refine(({ from, retry }) => from === undefined || retry, { path: ['from'], message: 'is only for "retry"' })
  .refine(({ fresh, runAgain }) => fresh === undefined || runAgain, { path: ['fresh'], message: 'is only for "runAgain"' });
export type RerunRequest = z.output<typeof rerunSchema>;

/** The earlier jobs that an input names. A valid request names one. */
export function rerunsIn(input: unknown): { kind: RerunKind; id: string }[] {
  const fields: Record<string, unknown> = Object(input);
  if (fields.tasks !== undefined || fields.name !== undefined) return [];
  return RERUN_KINDS.flatMap((kind) => (fields[kind] === undefined ? [] : { kind, id: String(fields[kind]) }));
}

/** As `job submit --select`: tasks such as `orders`, `orders+` or `+orders`, in a list or with spaces between them. */
export const selectSchema = z
  .union([z.string(), z.array(z.string())], { error: 'must be text such as "orders+"' })
  .transform((given) => [given].flat().flatMap((text) => text.split(/\s+/).filter(Boolean)))
  .refine((selectors) => selectors.length > 0, 'must name a task');

export const isJobRequest = (input: unknown): input is Record<string, unknown> =>
  namesSource(input) || rerunsIn(input).length > 0 || Object(input).select !== undefined;
