import type { Clock } from '../../base/clock.ts';
import type { Database } from '../../base/database.ts';
import type { Logger } from '../../base/log.ts';
import { startLoop } from '../../base/loop.ts';
import { collectOnScrape, type Metrics } from '../../base/metrics.ts';
import { type LastSuccess, lastSuccesses } from '../job-records.ts';
import type { JobRunsPort } from '../jobs-contract.ts';
import type { SHENNONG_METRICS } from '../metrics.ts';

/** Each round asks Temporal about every schedule. */
const INTERVAL_MS = 60_000;

/** Exports the last success of each scheduled job as metrics, until the signal aborts. */
export async function reportSchedules(
  db: Database,
  jobRuns: Pick<JobRunsPort, 'scheduledJobs'>,
  metrics: Metrics<typeof SHENNONG_METRICS>,
  timing: { clock: Clock; log: Logger; signal: AbortSignal },
): Promise<void> {
  let successes: LastSuccess[] = [];
  const samplesOf = (field: 'atSeconds' | 'tookSeconds') => () =>
    successes.flatMap(({ name, group, [field]: value }) => (value === null ? [] : { labels: { name, group }, value }));
  const stops = [
    collectOnScrape(metrics.lastSuccess, samplesOf('atSeconds')),
    collectOnScrape(metrics.lastDuration, samplesOf('tookSeconds')),
  ];
  const round = async (): Promise<void> => {
    const newestFirst = (await lastSuccesses(db, await jobRuns.scheduledJobs())).sort((a, b) => b.atSeconds - a.atSeconds);
    // A job with several schedules reports the oldest of their last successes.
    successes = [...new Map(newestFirst.map((each) => [`${each.name} ${each.group}`, each])).values()];
  };
  // All errors count as transient, because Temporal and Postgres have their own alerts.
  await startLoop({ name: 'jobs.schedules', intervalMs: INTERVAL_MS, firstMs: 0, isTransient: () => true, ...timing, round }).ended;
  for (const stop of stops) stop();
}
