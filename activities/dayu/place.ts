import { explainDayu } from './failures.ts';
import type { DayuServices } from './services.ts';

export interface PlaceRequest {
  workflowId: string;
  runId: string;
  application: string;
  node: string;
  /** Absent: the node should no longer run the application. */
  version?: string;
  configuration: number;
  /** Whether the node's instances are already healthy; false if they are about to be started. @default true */
  settled?: boolean;
  why: string;
}

/** Stores a placement: which version a node should run, and why. Idempotent. Failures: RolloutInProgress, if another run holds the lock. */
export function createPlace({ dayuMaster }: Pick<DayuServices, 'dayuMaster'>) {
  return async function place(request: PlaceRequest): Promise<void> {
    try {
      await dayuMaster.place(request, { timeoutMs: 8_000 });
    } catch (error) {
      throw explainDayu(error);
    }
  };
}
