import type { FailureFacts } from '../../batch-contract.ts';

/** What the JobMaster knows of a failed step: its root cause. */
export interface JobFailure {
  type: string;
  message: string;
  isCancellation?: boolean;
  /** The task that has failed. */
  task?: string | undefined;
  facts?: FailureFacts | undefined;
  /** It is a conflict that a new run of the job can resolve. */
  mayRestart?: boolean;
  /** What was thrown, with its chain of causes. Absent if the JobMaster itself has refused to go on. */
  error?: unknown;
}
