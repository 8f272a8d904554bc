import type { StepPacer } from '../../base/pace.ts';
import type { WorkStep } from '../../base/stepped-state.ts';
import type { Frontend } from '../frontend.ts';
import type { OtsWork } from '../work-contract.ts';

/** One kind of long-running work on an OTS table. A workflow calls `step` repeatedly, each time with the cursor from the last result. */
export interface Work {
  /**
   * Works until the time in `pace` is up, and reports progress to `pace`. `obstacle` says why the work has to wait. May be called again with the same
   * cursor, even concurrently on another server. Errors: WorkFailed; any other error is retried.
   */
  step(
    frontend: Frontend,
    work: OtsWork,
    cursor: string | undefined,
    pace: StepPacer,
  ): Promise<Pick<WorkStep, 'done' | 'cursor' | 'obstacle'> & { message?: string }>;
  /** Ends a task whose workflow has failed or was cancelled, and removes its partial results. */
  abandon?(frontend: Frontend, request: { task: string; reason: string; isCancelled: boolean }): Promise<void>;
}

/** Items per transaction. Kept small, because other writers of these items wait for the transaction. */
export const ITEMS_AT_ONCE = 200;
