import type { FailureFacts } from '../../batch-contract.ts';
import type { Container, FuxiCode } from '../../contract.ts';
import type { Batch } from './batch.ts';

/** The result of a TaskMaster's `decide`: what its workflow should do next. A batch is a list of attempts that run in turn in one container. */
export interface Decisions {
  start: Batch[];
  /** Batches to cancel: the processes in their containers are killed. */
  cancel: number[];
  /** A message for FuxiMaster with all containers that the task wants and holds, and the nodes to avoid and to prefer. */
  exchange?: { want: number; holding: Container[]; avoid: string[]; prefer: Record<string, number> };
  /** Call `decide` again at this time if no event comes before. */
  wakeAtMs?: number;
  /** Outputs of earlier tasks that must be produced again. Each is listed once. */
  lost: { task: string; instances: number[] }[];
  outcome?: { kind: 'done' } | ({ kind: 'failed' } & TaskFailure);
}

export interface TaskFailure {
  code: FuxiCode;
  message: string;
  facts?: FailureFacts;
}
