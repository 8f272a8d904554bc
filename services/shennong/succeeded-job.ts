/**
 * A job's `after` can make it wait until another job has succeeded for a period such as a day, given as a date prefix (`span`). This checks one such
 * dependency. Ended runs are recorded in Postgres; queued, running and not yet recorded ones are known only to Temporal.
 */
import type { z } from 'zod';
import type { Database } from '../base/database.ts';
import { evaluateSpan, fallbackPeriod, idleRun } from './core/ledger.ts';
import { endedRuns, hasRunIn, latestRuns } from './job-records.ts';
import type { AfterAnswer, earlierJobSchema, JobRunsPort, LedgerRun } from './jobs-contract.ts';

export interface Ledger {
  db: Database;
  jobRuns: JobRunsPort;
  /** Asks Temporal for runs that ended without writing their record, such as terminated ones, and records them in Postgres. */
  recordEnds(): Promise<void>;
  /** The team to which a quota group belongs, if any. */
  teamOfGroup?(group: string): Promise<string | undefined>;
}

export async function succeededJob(ledger: Ledger, request: z.output<typeof earlierJobSchema>): Promise<AfterAnswer> {
  const { db, jobRuns, recordEnds, teamOfGroup } = ledger;
  const { name, date: span, parameters, ownGroup } = request;
  const days = span.slice(0, 'yyyy-MM-dd'.length);
  // Read Temporal before Postgres, so that a run that starts or ends meanwhile is in one of the lists.
  const scheduled = await jobRuns.scheduleOf(name);
  // Most requests come before the span's run has ended, and need no list of Temporal's workflows.
  const mayCount = ({ date, isCumulative, schedule }: LedgerRun): boolean =>
    Boolean((isCumulative && date > span) || scheduled?.watching || fallbackPeriod(span, scheduled?.schedule ?? schedule));
  if ((await endedRuns(db, name, days)).length === 0 && !(await latestRuns(db, name, parameters)).some(mayCount)) return {};
  const unrecorded = [...(scheduled?.queued ?? []), ...(await jobRuns.unrecordedRuns(name))];
  await recordEnds();
  const all = [...(await endedRuns(db, name, days)), ...unrecorded.filter(({ date }) => date.startsWith(days))];

  // A cluster has one schedule per job name. If the caller's quota group (`ownGroup`) has no job of this name, the scheduled one is meant.
  const isOwn = async (group: string): Promise<boolean> =>
    unrecorded.some(({ quotaGroup }) => quotaGroup === group) || (await hasRunIn(db, name, group));
  // The job of another team is meant, or mentioned, only if the document names its group.
  const isForeign = async (group: string): Promise<boolean> => (await teamOfGroup?.(group)) !== (await teamOfGroup?.(ownGroup));
  const meansOwn = !scheduled || (await isOwn(ownGroup)) || (await isForeign(scheduled.quotaGroup));
  const group = request.group ?? (meansOwn ? ownGroup : scheduled.quotaGroup);
  const isOfGroup = ({ quotaGroup }: Pick<LedgerRun, 'quotaGroup'>): boolean => quotaGroup === group;
  const own = scheduled && isOfGroup(scheduled) ? scheduled : undefined;
  const runs = all.filter(isOfGroup);
  const latest = [...(await latestRuns(db, name, parameters)), ...unrecorded].filter(isOfGroup).sort((a, b) => b.atMs - a.atMs);
  const query = { span, parameters, schedule: own?.schedule, scheduled: own?.parameters, timeline: own?.timeline, latest };
  const answer: AfterAnswer = evaluateSpan(runs, query);
  if (answer.run) return answer;

  const idle = own && idleRun([...runs, ...latest], query, own, Date.now());
  if (idle) return { ...answer, unlessChanged: { run: { workflowId: idle.workflowId, runId: idle.runId }, document: own.watching! } };
  if (answer.why) return answer;
  const fallback = fallbackPeriod(span, (own ?? latest[0])?.schedule);
  if (fallback) {
    const { run, why = `it has no run for ${fallback}` } = await succeededJob(ledger, { ...request, date: fallback });
    return run ? { run } : { why };
  }
  const other = all[0]?.quotaGroup;
  return runs.length === 0 && other !== undefined && !(await isForeign(other))
    ? { why: `it has no run in the group ${group}; if the job of the group ${other} is meant, write ${other}/${name}` }
    : {};
}

export async function runsOfJob({ db, jobRuns, recordEnds }: Ledger, request: { name: string; datePrefix: string }): Promise<LedgerRun[]> {
  const { name, datePrefix } = request;
  // Temporal is read first here too.
  const unrecorded = [...((await jobRuns.scheduleOf(name))?.queued ?? []), ...(await jobRuns.unrecordedRuns(name))];
  await recordEnds();
  return [...(await endedRuns(db, name, datePrefix)), ...unrecorded.filter(({ date }) => date.startsWith(datePrefix))];
}
