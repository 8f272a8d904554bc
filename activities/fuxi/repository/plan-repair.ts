/** Plans one repair for all stale periods of a repository, so that a job after several changed ones runs once, and after them all. */

import { ApplicationFailure } from '@temporalio/activity';
import { memoize } from '../../../services/base/memoize.ts';
import { describeProblems } from '../../../services/base/problems.ts';
import { withoutUndefined } from '../../../services/base/without-undefined.ts';
import type { Backfill, Repair } from '../../../services/fuxi/backfill-contract.ts';
import { repairOf } from '../../../services/fuxi/backfill-contract.ts';
import { topologicalOrder } from '../../../services/fuxi/core/document/dag.ts';
import { briefly } from '../../../services/fuxi/core/job-master/warnings.ts';
import { repairProblems } from '../../../services/fuxi/core/schedule/repair-checks.ts';
import { hasData, periodsOf } from '../../../services/repair/core/periods.ts';
import { planBackfill } from '../repair/plan-backfill.ts';
import { readHistory } from '../repair/read-history.ts';
import { readRecords } from '../repair/read-records.ts';
import type { RepositoryContext } from './context.ts';
import { findStale } from './find-stale.ts';

const keyOf = ({ job, date }: { job: string; date: string }): string => `${job} ${date}`;

export async function planApplyRepair({ sent, sources }: RepositoryContext): Promise<Repair> {
  const repairs: Repair[] = [];
  const historyOf = memoize((name: string) => readHistory(sources, name));
  try {
    for (const { name } of sent.jobs.map(({ document }) => document).filter(({ schedule }) => schedule)) {
      const schedule = await sources.schedules.find(name);
      if (!schedule || sources.refusal({ kind: 'control' }, schedule.document)) continue;
      const history = await historyOf(name);
      const stale = await findStale(sources, name, history, await readRecords(sources, history));
      if (!stale) continue;
      const request: Backfill = {
        job: { ...schedule.document, name },
        only: stale.failed.length > 0 ? ['stale', 'failed'] : ['stale'],
        downstream: true,
        atOnce: 1,
      };
      repairs.push(repairOf(request, await planBackfill(sources, request, ''), schedule.memo));
    }
    const succeeded = new Set<string>();
    for (const { job, date } of repairs.flatMap(({ runs }) => runs))
      if (periodsOf(await historyOf(job), [date], { from: date, to: date }).some(hasData)) succeeded.add(keyOf({ job, date }));
    return joinRepairs(repairs, succeeded);
  } catch (error) {
    if (!(error instanceof ApplicationFailure)) throw error;
    throw ApplicationFailure.nonRetryable(
      `the schedules are applied, but nothing is repaired: ${error.message}. Use: feitian job backfill JOB --only stale --downstream`,
      error.type,
    );
  }
}

/**
 * A run that several repairs have keeps the predecessors of each. Nobody confirms this plan, so a period that has never `succeeded` runs only if
 * another needs it. Failure: InvalidBackfill.
 */
export function joinRepairs(repairs: readonly Repair[], succeeded: ReadonlySet<string>): Repair {
  const runs = new Map<string, { run: Repair['runs'][number]; after: string[]; behind: string[] }>();
  for (const { runs: own } of repairs)
    for (const run of own) {
      const known = runs.get(keyOf(run));
      const join = (field: 'after' | 'behind'): string[] => [
        ...new Set([...(known?.[field] ?? []), ...(run[field] ?? []).map((i) => keyOf(own[i]!))]),
      ];
      // Each plan spares the tasks whose inputs its own runs change.
      const without = [...new Set([...(known?.run.without ?? []), ...(run.without ?? [])])];
      runs.set(keyOf(run), {
        run: { ...known?.run, ...withoutUndefined(run), ...(without.length > 0 && { without }) },
        after: join('after'),
        behind: join('behind'),
      });
    }
  const needed = new Set(succeeded);
  for (const key of needed) for (const earlier of runs.get(key)!.after) needed.add(earlier);
  const dropped = [...runs.keys()].filter((key) => !needed.has(key));
  for (const key of dropped) runs.delete(key);
  for (const each of runs.values()) each.behind = each.behind.filter((key) => needed.has(key));
  const left =
    dropped.length > 0 ? [`the periods that have never succeeded are left out: ${briefly(dropped)}; see: feitian job days JOB`] : [];
  const order = topologicalOrder([...runs.keys()], (key) => [...runs.get(key)!.after, ...runs.get(key)!.behind]);
  const positions = (keys: string[]): number[] => keys.map((key) => order.indexOf(key));
  const jobs = new Map(repairs.flatMap((repair) => repair.jobs).map((job) => [job.document.name, job]));
  const repair: Repair = {
    jobs: [...new Set([...runs.values()].map(({ run }) => jobs.get(run.job)!))],
    runs: order
      .map((key) => runs.get(key)!)
      .map(({ run, after, behind }) => ({ ...run, after: positions(after), behind: positions(behind) })),
    notes: [...new Set(repairs.flatMap(({ notes = [] }) => notes)), ...left],
    atOnce: 1,
  };
  const problems = order.length < runs.size ? [{ path: 'runs', message: 'depend on each other in a cycle' }] : repairProblems(repair);
  if (problems.length > 0) throw ApplicationFailure.nonRetryable(describeProblems(problems), 'InvalidBackfill');
  return repair;
}
