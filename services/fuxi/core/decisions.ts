import type { Container, FuxiCode } from '../contract.ts';
import type { Batch } from './batch.ts';

/** The actions that the workflow should take next for a TaskMaster. */
export interface Decisions {
  start: Batch[];
  /** Batches to cancel: the processes in their containers are killed. */
  cancel: number[];
  /** An exchange to send to FuxiMaster. */
  exchange?: { want: number; holding: Container[]; avoid: string[]; prefer: Record<string, number> };
  /** Call `decide` again at this time if no event comes before. */
  wakeAtMs?: number;
  /** Outputs of earlier tasks that must be produced again. Each is listed once. */
  lost: { task: string; instances: number[] }[];
  outcome?: { kind: 'done' } | { kind: 'failed'; code: FuxiCode; message: string };
}
