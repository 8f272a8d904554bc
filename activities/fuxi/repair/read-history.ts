import { identityOf } from '../../../services/fuxi/core/schedule/run-identity.ts';
import { historyOf, type JobChoice, type JobHistory } from '../../../services/repair/core/job-history.ts';
import type { LedgerRun } from '../../../services/shennong/jobs-contract.ts';
import type { Sources } from './sources.ts';

/** Reads the schedule and the runs of a job. Errors: UnknownJob, PermissionDenied. */
export async function readHistory(
  { schedules, shennong, team }: Pick<Sources, 'schedules' | 'shennong' | 'team'>,
  name: string,
  choice: JobChoice = {},
): Promise<JobHistory> {
  const stored = await schedules.find(name);
  const document = choice.document ?? stored?.document;
  const scheduled = document && identityOf(document, { plannedMs: Date.now(), hasParent: false });
  // Asking for one quota group needs only the right on that group.
  const quotaGroup = choice.group ?? scheduled?.quotaGroup ?? team;
  let runs: LedgerRun[] = [];
  for (const datePrefix of choice.days ?? ['']) runs = runs.concat((await shennong.runsOfJob({ name, datePrefix, quotaGroup })).runs);
  return historyOf(name, choice, { stored, runs, nowMs: Date.now() });
}
