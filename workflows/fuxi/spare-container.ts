/**
 * Passes the container of a finished task to the job's next one, which then starts without asking FuxiMaster, and finds a warm runner. FuxiMaster
 * still books the container to the TaskMaster that requested it, its `holder`. It moves the container when the new user sends an exchange that holds
 * it and lists the holder as ended.
 */
import type { Container } from '../../services/fuxi/contract.ts';
import type { TaskMasterRunnerInput } from './task-master-runner.ts';

export interface SpareContainer {
  container: Container;
  holder: string;
  grantedAtMs: number;
  /** What was requested: see `shapeOf`. */
  shape: string;
}

/** After this long, the next task asks again, so that other jobs get their turn without a preemption. */
const AGE_MS_MAX = 30_000;
/** Reading less than this from another node is quicker than starting a runner there. */
const REMOTE_BYTES_MAX = 16 << 20;

export const shapeOf = ({ task, job }: TaskMasterRunnerInput): string => JSON.stringify([task.resources, task.labels, job.priority]);

export function canInherit(input: TaskMasterRunnerInput, { container, grantedAtMs, shape }: SpareContainer, nowMs: number): boolean {
  const { indexes, bytes, preferred, nodes } = input.instances;
  if (indexes.length !== 1 || input.task.gang || input.paused || input.firstAttempt !== 1) return false;
  const isNear = (bytes[0] ?? 0) <= REMOTE_BYTES_MAX || preferred[0]!.some((node) => nodes[node] === container.node);
  return isNear && shape === shapeOf(input) && nowMs - grantedAtMs <= AGE_MS_MAX;
}
