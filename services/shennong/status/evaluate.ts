/** One evaluation of all statuses: reads the facts, decides, and stores the changes together with their notices. */

import type { Database } from '../../base/database.ts';
import { ownValue } from '../../base/own-value.ts';
import { testedTableKey } from '../../fuxi/progress-contract.ts';
import { jobStatuses } from '../core/status/job-statuses.ts';
import { planNotices, rolloutNotice } from '../core/status/notices.ts';
import { jobKey, type StoredJob } from '../core/status/stored.ts';
import { tableStatuses } from '../core/status/table-statuses.ts';
import type { JobRecord } from '../jobs-contract.ts';
import { readRecipients } from '../recipients.ts';
import type { JobName } from '../status-contract.ts';
import type { Publications, PublishedTable, ScheduleFacts, StatusSources } from '../status-sources-contract.ts';
import { addNotices, noticedSince, readUnreported, removeUnreported } from './notices.ts';
import { judgeOpenRuns, readChecks, readFailedRuns, readScheduledRuns } from './read-runs.ts';
import type { StalenessChecker } from './staleness.ts';
import type { KeptStatuses, StatusStore } from './store.ts';

/** Covers the difference between our clock and the database's. */
const ROLLOUT_OVERLAP_MS = 300_000;

export interface Evaluator {
  db: Database;
  store: StatusStore;
  sources: Pick<StatusSources, 'schedules' | 'openRuns' | 'failedRollouts'>;
  publications(): Promise<Publications>;
  staleness: StalenessChecker;
  record(job: JobRecord): Promise<void>;
  nowMs(): number;
}

export async function evaluate(evaluator: Evaluator, before: KeptStatuses): Promise<void> {
  const { db, store, sources, staleness } = evaluator;
  // Time is read first, and Temporal before Postgres. So a run that ends meanwhile makes no job late.
  const nowMs = evaluator.nowMs();
  const { runs: open, undelivered } = await sources.openRuns();
  for (const record of undelivered) await evaluator.record(record);
  const publications = await evaluator.publications();
  staleness.watch(publications);

  const judge = (schedules: ScheduleFacts[]) =>
    // One snapshot, so that a failure is in `unreported` when it first decides a state.
    db.transaction(
      async (tx) => {
        const scheduled = await readScheduledRuns(tx, schedules, nowMs);
        const facts = { nowMs, scheduled, failed: await readFailedRuns(tx, nowMs), open: await judgeOpenRuns(tx, open) };
        const successMs = new Map(scheduled.map(({ schedule, success }) => [jobKey(schedule), success?.atMs]));
        const stalenessOf = (job: JobName) => staleness.stalenessOf(jobKey(job), before.jobs.get(jobKey(job)), successMs.get(jobKey(job)));
        const jobs = jobStatuses({ ...facts, publishers: publications.jobs, stalenessOf }, before.jobs);
        return { jobs, scheduled, successMs, unreported: await readUnreported(tx) };
      },
      { isolationLevel: 'repeatable read', accessMode: 'read only' },
    );
  const first = await judge(await sources.schedules(new Set()));
  // An outdated copy of a schedule must not cause a message.
  const doubtful = [...newlyLate(first.jobs, before), ...first.unreported.map(({ record }) => record)];
  const names = new Set(doubtful.map(({ name }) => name));
  const { jobs, scheduled, successMs, unreported } = names.size === 0 ? first : await judge(await sources.schedules(names));

  const published = await readChecks(
    db,
    publications.tables.map(({ runId }) => runId),
  );
  const failures = new Map(
    scheduled.flatMap(({ last }) => (last?.outcome === 'failed' ? [[jobKey(last), last.facts?.checks] as const] : [])),
  );
  const checksOf = ({ name, job, runId, task }: PublishedTable) =>
    [failures.get(jobKey(job)), published.get(runId)]
      .map((checks) => ownValue(checks, testedTableKey(task, name)) ?? ownValue(checks, task))
      .find(Boolean);
  const stalenessOf = ({ name, job }: PublishedTable) => staleness.stalenessOf(name, before.tables.get(name), successMs.get(jobKey(job)));
  const tables = tableStatuses({ ...publications, nowMs, jobs, stalenessOf, checksOf }, before.tables);

  const recipientsOf = await readRecipients(db);
  const notices = planNotices({
    nowMs,
    before,
    after: { jobs, tables },
    unreported: unreported.map(({ record }) => record),
    topicsOf: (group) => recipientsOf(group)?.team.also ?? [],
  });
  const rollouts = await newRolloutNotices(evaluator, (before.evaluatedAtMs ?? nowMs) - ROLLOUT_OVERLAP_MS);
  await store.write(before, { jobs, tables, evaluatedAtMs: nowMs, staleCheckedAtMs: staleness.checkedAtMs() }, async (tx) => {
    await removeUnreported(
      tx,
      unreported.map(({ id }) => id),
    );
    await addNotices(tx, [...notices, ...rollouts]);
  });
}

const newlyLate = (jobs: ReadonlyMap<string, StoredJob>, before: KeptStatuses): StoredJob[] =>
  [...jobs.values()].filter((job) => job.isScheduled && job.state === 'late' && before.jobs.get(jobKey(job))?.state !== 'late');

async function newRolloutNotices({ db, sources }: Evaluator, sinceMs: number) {
  const notices = (await sources.failedRollouts(sinceMs)).map(rolloutNotice);
  const known = await noticedSince(
    db,
    notices.map(({ about }) => about),
    sinceMs,
  );
  return notices.filter(({ about }) => !known.has(about));
}
