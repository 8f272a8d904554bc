import type { JobProgress, TaskProgress } from '../../services/fuxi/progress-contract.ts';
import { formatMs } from '../terminal/units.ts';

export function timeOfTask({ startedAtMs, finishedAtMs, skipped }: TaskProgress, progress: JobProgress, nowMs: number): string {
  if (startedAtMs === undefined && skipped) return 'skipped';
  return startedAtMs === undefined ? '' : formatMs((finishedAtMs ?? progress.finishedAtMs ?? nowMs) - startedAtMs);
}
