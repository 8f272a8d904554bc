import { describeProblems } from '../../../services/base/problems.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import type { SqlPlanner } from '../../../services/fuxi/sql-contract.ts';
import { RepairError } from '../../../services/repair/contract.ts';
import type { Sources } from './sources.ts';

export function createJobAt(link: SqlPlanner['link']): Sources['jobAt'] {
  // Linking takes most of the time of a plan, which asks twice in a row for each period.
  let last: { document: JsonObject; job: Job } | undefined;
  return async (document, date) => {
    if (last?.document === document && last.job.date === date) return last.job;
    const parsed = parseJob({ ...document, date });
    const linked = parsed.ok ? await link(parsed.job) : parsed;
    if (!linked.ok)
      throw new RepairError(
        'InvalidRequest',
        `the schedule of ${document.name} has mistakes; apply it again: ${describeProblems(linked.problems)}`,
      );
    last = { document, job: linked.job };
    return linked.job;
  };
}
