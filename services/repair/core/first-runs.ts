/** Nobody confirms the plan of `apply --repair`, so a period that has never succeeded runs only if another needs it. */

import type { PlannedRun, RepairPlan } from '../../fuxi/backfill-contract.ts';
import { briefly } from '../../fuxi/core/job-master/warnings.ts';

/** Keeps the order of the runs. The rest must run one at a time, because a dropped run may have implied their order. */
export function withoutFirstRuns(runs: readonly PlannedRun[], succeeded: ReadonlySet<PlannedRun>): RepairPlan {
  const needed = new Set(succeeded);
  for (const run of needed) for (const position of run.after) needed.add(runs[position]!);
  const kept = runs.filter((run) => needed.has(run));
  const dropped = runs.filter((run) => !needed.has(run)).map(({ job, date }) => `${job} ${date}`);
  const renumber = (positions: number[] = []): number[] =>
    positions.map((position) => kept.indexOf(runs[position]!)).filter((position) => position >= 0);
  return {
    runs: kept.map((run) => ({ ...run, after: renumber(run.after), behind: renumber(run.behind) })),
    notes: dropped.length > 0 ? [`the periods that have never succeeded are left out: ${briefly(dropped)}; see: feitian job days JOB`] : [],
  };
}
