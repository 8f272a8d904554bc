/** Plans one repair for all stale periods of a repository, so that a job after several changed ones runs once, and after them all. */

import { ApplicationFailure } from '@temporalio/activity';
import { describeProblems } from '../../services/base/problems.ts';
import { withoutUndefined } from '../../services/base/without-undefined.ts';
import type { Backfill, Repair } from '../../services/fuxi/backfill-contract.ts';
import { repairOf } from '../../services/fuxi/backfill-contract.ts';
import { topologicalOrder } from '../../services/fuxi/core/document/dag.ts';
import { repairProblems } from '../../services/fuxi/core/schedule/repair-checks.ts';
import { readRecords } from '../repair/check-periods.ts';
import { readHistory } from '../repair/job-history.ts';
import { planBackfill } from '../repair/plan-backfill.ts';
import { findSchedule } from '../temporal/job-schedules.ts';
import { CONTROL } from '../temporal/workflow-access.ts';
import type { RepositoryContext } from './context.ts';
import { findStale } from './find-stale.ts';

export async function planApplyRepair({ sent, sources }: RepositoryContext): Promise<Repair> {
  const repairs: Repair[] = [];
  try {
    for (const { name } of sent.jobs.map(({ document }) => document).filter(({ schedule }) => schedule)) {
      const schedule = await findSchedule(sources.client, name);
      if (!schedule || sources.refusal(CONTROL, schedule.document)) continue;
      const history = await readHistory(sources, name);
      if (!(await findStale(sources, name, history, await readRecords(sources, history)))) continue;
      const request: Backfill = { job: { ...schedule.document, name }, only: ['stale'], downstream: true, atOnce: 1 };
      repairs.push(repairOf(request, await planBackfill(sources, request, ''), schedule.described.action.memo));
    }
    return joinRepairs(repairs);
  } catch (error) {
    if (!(error instanceof ApplicationFailure)) throw error;
    throw ApplicationFailure.nonRetryable(
      `the schedules are applied, but nothing is repaired: ${error.message}. Use: feitian job backfill JOB --only stale --downstream`,
      error.type,
    );
  }
}

/** A run that several repairs have keeps the predecessors of each. Failure: InvalidBackfill. */
export function joinRepairs(repairs: readonly Repair[]): Repair {
  const keyOf = ({ job, date }: Repair['runs'][number]): string => `${job} ${date}`;
  const runs = new Map<string, { run: Repair['runs'][number]; after: string[]; behind: string[] }>();
  for (const { runs: own } of repairs)
    for (const run of own) {
      const known = runs.get(keyOf(run));
      const join = (field: 'after' | 'behind'): string[] => [
        ...new Set([...(known?.[field] ?? []), ...(run[field] ?? []).map((i) => keyOf(own[i]!))]),
      ];
      runs.set(keyOf(run), { run: { ...known?.run, ...withoutUndefined(run) }, after: join('after'), behind: join('behind') });
    }
  const order = topologicalOrder([...runs.keys()], (key) => [...runs.get(key)!.after, ...runs.get(key)!.behind]);
  const positions = (keys: string[]): number[] => keys.map((key) => order.indexOf(key));
  const jobs = new Map(repairs.flatMap((repair) => repair.jobs).map((job) => [job.document.name, job]));
  const repair: Repair = {
    jobs: [...new Set([...runs.values()].map(({ run }) => jobs.get(run.job)!))],
    runs: order
      .map((key) => runs.get(key)!)
      .map(({ run, after, behind }) => ({ ...run, after: positions(after), behind: positions(behind) })),
    notes: [...new Set(repairs.flatMap(({ notes = [] }) => notes))],
    atOnce: 1,
  };
  const problems = order.length < runs.size ? [{ path: 'runs', message: 'depend on each other in a cycle' }] : repairProblems(repair);
  if (problems.length > 0) throw ApplicationFailure.nonRetryable(describeProblems(problems), 'InvalidBackfill');
  return repair;
}
