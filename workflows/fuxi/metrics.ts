/** Metrics of jobs, exported by the worker. Replay does not count again, but if a worker dies during a workflow task, some events may count twice. */
import { metricMeter } from '@temporalio/workflow';
import { REPLACEMENT_WAYS, type Replacement } from '../../services/fuxi/differences-contract.ts';
import { QUERY_WAYS, type QueryWay } from '../../services/fuxi/keyed-query-contract.ts';
import { JOB_METRICS } from '../../services/fuxi/metrics.ts';

type Name = keyof typeof JOB_METRICS;
type Outcome = 'done' | 'failed' | 'cancelled' | 'called' | 'skipped';

export function countMetric(name: Name, by = 1, tags: { outcome?: Outcome; way?: (Replacement | QueryWay)['way'] } = {}): void {
  const { name: metric, help } = JOB_METRICS[name];
  metricMeter.createCounter(metric, undefined, help).add(by, tags);
}

/** Initialises all counters with zero: Prometheus shows an increase only if the counter existed before. */
export function beginCountingJob(): void {
  for (const outcome of ['done', 'failed', 'cancelled'] as const) countMetric('jobs', 0, { outcome });
  for (const outcome of ['done', 'skipped', 'failed'] as const) countMetric('followers', 0, { outcome });
  for (const outcome of ['called', 'skipped'] as const) countMetric('keys', 0, { outcome });
  for (const way of REPLACEMENT_WAYS) countMetric('replacedTables', 0, { way });
  for (const way of QUERY_WAYS) countMetric('keyedQueries', 0, { way });
}

export function beginCountingTask(): void {
  for (const outcome of ['done', 'failed'] as const) countMetric('tasks', 0, { outcome });
  for (const name of ['instances', 'retries', 'backups'] as const) countMetric(name, 0);
}
