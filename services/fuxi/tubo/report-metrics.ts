import { collectOnScrape, createMetrics } from '../../base/metrics.ts';
import type { AttemptResult } from '../batch-contract.ts';
import { TUBO_METRICS } from '../metrics.ts';
import type { AttemptRow, AttemptTable } from './attempt-table.ts';

export interface AttemptMetrics {
  recordEnd(state: Exclude<AttemptRow['state'], 'running'>, result: AttemptResult): void;
  stop(): void;
}

/** Exports Tubo's Prometheus metrics about attempts. Call `recordEnd` for each attempt that ends on this node. */
export function reportAttempts(table: AttemptTable): AttemptMetrics {
  const metrics = createMetrics(TUBO_METRICS);
  // Initialise the counters with zero: Prometheus shows an increase only if the counter existed before.
  for (const outcome of ['done', 'failed', 'killed']) metrics.attempts.inc({ outcome }, 0);
  for (const direction of ['in', 'out']) metrics.bytes.inc({ direction }, 0);
  const stop = collectOnScrape(metrics.attemptsRunning, () => [{ value: table.running().length }]);
  return {
    recordEnd(state, result) {
      metrics.attempts.inc({ outcome: state });
      if (!result.ok) return;
      metrics.attemptSeconds.observe(result.ms / 1000);
      metrics.bytes.inc({ direction: 'in' }, result.bytesIn);
      metrics.bytes.inc({ direction: 'out' }, result.bytesOut);
    },
    stop,
  };
}
