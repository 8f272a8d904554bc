/**
 * Plans one repair for all stale periods of a repository. So a job after several changed ones runs once, after them all, and history is spared
 * whichever of them changes its input.
 */

import { ApplicationFailure } from '@temporalio/activity';
import { memoize } from '../../../services/base/memoize.ts';
import { describeProblems } from '../../../services/base/problems.ts';
import { shellWord } from '../../../services/base/shell-words.ts';
import type { PlannedRun, Repair } from '../../../services/fuxi/backfill-contract.ts';
import { repairProblems } from '../../../services/fuxi/core/schedule/repair-checks.ts';
import { RepairError } from '../../../services/repair/contract.ts';
import { withoutFirstRuns } from '../../../services/repair/core/first-runs.ts';
import { rangeOf } from '../../../services/repair/core/job-history.ts';
import { hasData, periodsOf } from '../../../services/repair/core/periods.ts';
import { limitNotes, planFromRoots, planningFailure } from '../repair/plan-backfill.ts';
import type { RootJob } from '../repair/read-graph.ts';
import { readHistory } from '../repair/read-history.ts';
import { readRecords } from '../repair/read-records.ts';
import type { RepositoryContext } from './context.ts';
import { findStale } from './find-stale.ts';

interface StaleRoot extends RootJob {
  job: Repair['jobs'][number];
  /** A failed period has left a stale output. */
  hasFailed: boolean;
}

const unknownAdvice = (job: string): string => `use: feitian job backfill ${shellWord(job)} --only unknown --downstream`;

/** Failures: InvalidBackfill, PermissionDenied. */
export async function planApplyRepair(context: RepositoryContext): Promise<Repair> {
  try {
    return await planStalePeriods(context);
  } catch (error) {
    const failure = planningFailure(error);
    if (!(failure instanceof ApplicationFailure)) throw failure;
    throw ApplicationFailure.nonRetryable(
      `the schedules are applied, but nothing is repaired: ${failure.message}. Use: feitian job backfill JOB --only stale --downstream`,
      failure.type,
    );
  }
}

async function planStalePeriods(context: RepositoryContext): Promise<Repair> {
  const { sources } = context;
  const roots = await findRoots(context);
  if (roots.length === 0) return { jobs: [], runs: [], notes: [], atOnce: 1 };
  const retried = roots.filter(({ hasFailed }) => hasFailed).map(({ history }) => history.name);
  const plan = await planFromRoots(sources, roots, { only: ['stale'], retried, downstream: true }, unknownAdvice);

  const historyOf = memoize((name: string) => readHistory(sources, name));
  const succeeded = new Set<PlannedRun>();
  for (const run of plan.runs) {
    const { job, date } = run;
    if (periodsOf(await historyOf(job), [date], { from: date, to: date }).some(hasData)) succeeded.add(run);
  }
  const { runs, notes } = withoutFirstRuns(plan.runs, succeeded);
  const jobs = [...roots.map(({ job }) => job), ...plan.jobs];
  const repair: Repair = {
    jobs: jobs.filter(({ document }) => runs.some(({ job }) => job === document.name)),
    runs: runs.map(({ why: _, period: __, ...run }) => run),
    notes: [...limitNotes(plan.notes), ...notes],
    atOnce: 1,
  };
  const problems = repairProblems(repair);
  if (problems.length > 0) throw new RepairError('InvalidRequest', describeProblems(problems));
  return repair;
}

/** The repository's jobs that have stale periods, and that the caller may control. */
async function findRoots({ sent, sources }: RepositoryContext): Promise<StaleRoot[]> {
  const roots: StaleRoot[] = [];
  for (const { name } of sent.jobs.map(({ document }) => document).filter(({ schedule }) => schedule)) {
    const schedule = await sources.schedules.find(name);
    if (!schedule || sources.refusal({ kind: 'control' }, schedule.document)) continue;
    const document = { ...schedule.document, name };
    const history = await readHistory(sources, name, { document });
    const stale = await findStale(sources, name, history, await readRecords(sources, history));
    if (!stale) continue;
    roots.push({ history, range: rangeOf(history, {}), job: { document, memo: schedule.memo }, hasFailed: stale.failed.length > 0 });
  }
  return roots;
}
