import type { Pace } from '../../base/pace.ts';
import type { WorkStep } from '../../base/stepped-state.ts';
import type { Frontend } from '../frontend.ts';
import type { OtsWork } from '../work-contract.ts';

/** One kind of long-running work on a table, done in steps. */
export interface Work {
  /**
   * Works while `pace` has time, and reports progress to it. May be called again with the same cursor, even concurrently on another frontend. Errors:
   * WorkFailed; any other error is retried.
   */
  step(
    frontend: Frontend,
    work: OtsWork,
    cursor: string | undefined,
    pace: Pace,
  ): Promise<Pick<WorkStep, 'done' | 'cursor' | 'obstacle'> & { message?: string }>;
  /** Ends a task whose workflow has failed or was cancelled, and removes its partial results. */
  abandon?(frontend: Frontend, request: { task: string; reason: string; isCancelled: boolean }): Promise<void>;
}

/** Items per transaction. Their writers wait for that transaction. */
export const ITEMS_AT_ONCE = 200;
