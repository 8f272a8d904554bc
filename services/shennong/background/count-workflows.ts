import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { startLoop } from '../../base/loop.ts';
import type { Sample } from '../../base/metrics.ts';
import type { WorkflowCounter } from '../contract.ts';

/** The workflow types that are counted. Each count is only a few index look-ups for Temporal. */
export const WORKFLOW_TYPES = ['fuxiJob', 'fuxiTask', 'dayuRollout', 'dayuExpand', 'dayuShrink', 'odpsQuery'] as const;
/** All statuses are reported, even with a count of 0, so that queries always have a result and the first failure shows as an increase. */
const STATUSES = ['Running', 'Completed', 'Failed', 'Canceled', 'Terminated', 'TimedOut'] as const;

const COUNT_MS = 10_000;

/** Regularly asks Temporal for the number of workflow executions, for a metric. @returns the last counts; none while it is unreachable. */
export function countWorkflows(options: {
  workflows: WorkflowCounter;
  clock: Clock;
  log: Logger;
  signal: AbortSignal;
  intervalMs?: number;
}): { samples(): Sample<'type' | 'status'>[]; ended: Promise<void> } {
  const { workflows, clock, log, signal, intervalMs = COUNT_MS } = options;
  let samples: Sample<'type' | 'status'>[] = [];
  let isUnreachable = false;

  const count = async (): Promise<void> => {
    try {
      const counts = await Promise.all(WORKFLOW_TYPES.map(async (type) => [type, await workflows.count(type)] as const));
      samples = counts.flatMap(([type, byStatus]) =>
        [...new Set([...STATUSES, ...byStatus.keys()])].map((status) => ({ labels: { type, status }, value: byStatus.get(status) ?? 0 })),
      );
      isUnreachable = false;
    } catch (error) {
      samples = [];
      if (!isUnreachable && !signal.aborted) log.warn({ error: messageOf(error) }, 'workflows.uncounted');
      isUnreachable = true;
    }
  };
  const { ended } = startLoop({ name: 'workflows.count', intervalMs, firstMs: 0, clock, log, signal, round: count });
  return { samples: () => samples, ended };
}
