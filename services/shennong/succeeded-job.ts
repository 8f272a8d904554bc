/**
 * A job's `after` can make it wait until another job has succeeded for a period such as a day, given as a date prefix (`span`). This checks one such
 * dependency. Ended runs are recorded in Postgres; queued, running and not yet recorded ones are known only to Temporal.
 */
import type { z } from 'zod';
import type { Database } from '../base/database.ts';
import { evaluateSpan, type SpanVerdict } from './core/ledger.ts';
import { endedRuns, hasRunIn } from './job-records.ts';
import type { earlierJobSchema, JobRunsPort, LedgerRun } from './jobs-contract.ts';

export interface Ledger {
  db: Database;
  jobRuns: JobRunsPort;
  /** Asks Temporal for runs that ended without writing their record, such as terminated ones, and records them in Postgres. */
  recordEnds(): Promise<void>;
  /** The team to which a quota group belongs, if any. */
  teamOfGroup?(group: string): Promise<string | undefined>;
}

export async function succeededJob(
  { db, jobRuns, recordEnds, teamOfGroup }: Ledger,
  request: z.output<typeof earlierJobSchema>,
): Promise<SpanVerdict> {
  const { name, date: span, parameters, ownGroup } = request;
  const days = span.slice(0, 'yyyy-MM-dd'.length);
  // Most requests come before the first run has ended, and need no call to Temporal.
  if ((await endedRuns(db, name, days)).length === 0) return {};
  // Read Temporal before Postgres, so that a run that starts or ends meanwhile is in one of the lists.
  const scheduled = await jobRuns.scheduleOf(name);
  const unrecorded = [...(scheduled?.queued ?? []), ...(await jobRuns.unrecordedRuns(name))];
  await recordEnds();
  const all = [...(await endedRuns(db, name, days)), ...unrecorded.filter(({ date }) => date.startsWith(days))];

  // A cluster has one schedule per job name. If the caller's quota group (`ownGroup`) has no job of this name, the scheduled one is meant.
  const isOwn = async (group: string): Promise<boolean> =>
    unrecorded.some(({ quotaGroup }) => quotaGroup === group) || (await hasRunIn(db, name, group));
  // The job of another team is meant, or mentioned, only if the document names its group.
  const isForeign = async (group: string): Promise<boolean> => (await teamOfGroup?.(group)) !== (await teamOfGroup?.(ownGroup ?? group));
  const meansOwn = ownGroup === undefined || !scheduled || (await isOwn(ownGroup)) || (await isForeign(scheduled.quotaGroup));
  const group = request.group ?? (meansOwn ? ownGroup : scheduled.quotaGroup);
  const runs = all.filter(({ quotaGroup }) => group === undefined || quotaGroup === group);
  const other = all[0]?.quotaGroup;
  if (runs.length === 0 && other !== undefined && !(await isForeign(other)))
    return { why: `it has no run in the group ${group}; if the job of the group ${other} is meant, write ${other}/${name}` };
  const own = group === undefined || scheduled?.quotaGroup === group ? scheduled : undefined;
  return evaluateSpan(runs, { span, parameters, schedule: own?.schedule, scheduled: own?.parameters });
}

export async function runsOfJob({ db, jobRuns, recordEnds }: Ledger, request: { name: string; datePrefix: string }): Promise<LedgerRun[]> {
  const { name, datePrefix } = request;
  // Temporal is read first here too.
  const unrecorded = [...((await jobRuns.scheduleOf(name))?.queued ?? []), ...(await jobRuns.unrecordedRuns(name))];
  await recordEnds();
  return [...(await endedRuns(db, name, datePrefix)), ...unrecorded.filter(({ date }) => date.startsWith(datePrefix))];
}
