/** A *remedy* is a workflow that repairs a known problem automatically. The firing of an alert starts one. */
import { z } from 'zod';

export const REMEDY_WORKFLOW_TYPE = 'shennongRemedy';

const node = z.string().min(1).max(255);

/** The workflow's input, called a *trouble*: an alert, with the labels that locate the problem. */
export const remedyTargetSchema = z.discriminatedUnion('alert', [
  z.object({ alert: z.literal('NodeSick'), node }),
  z.object({ alert: z.literal('DiskSlow'), node, disk: z.string().min(1) }),
  z.object({
    alert: z.literal('ProcessHangs'),
    role: z.string(),
    host: z.string(),
    pid: z.coerce.number<string | number>().int().positive(),
  }),
  z.object({ alert: z.literal('DiskAlmostFull'), node }),
]);
export type RemedyTarget = z.output<typeof remedyTargetSchema>;

export interface RemedyPlan {
  action:
    | { kind: 'drainJobs' | 'drainFiles' | 'cleanLogs'; node: string }
    | { kind: 'retireDisk'; node: string; path: string }
    | { kind: 'restart'; pid: number }
    | { kind: 'none' };
  /** Human-readable description of the action, or of why there is none. */
  text: string;
  /** If set, the reason why an operator must approve the action. */
  risk?: string;
}

/** The answer to the query `progress`. Also the workflow's result, and its memo `remedy`. */
export interface RemedyProgress {
  alert: string;
  /** `mending`: the action is running. `left`: nothing was done. */
  phase: 'planning' | 'waiting' | 'mending' | 'done' | 'left' | 'failed';
  text: string;
}
