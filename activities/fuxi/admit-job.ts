/** The first checks of a job that is planned: its queries, and its submitter. Failures: InvalidJob, SubmitterUnknown, PermissionDenied. */
import { activityInfo } from '@temporalio/activity';
import { describeProblems, type Problem } from '../../services/base/problems.ts';
import type { Job } from '../../services/fuxi/core/job.ts';
import { type JobLinks, linkTables } from '../../services/fuxi/core/link-tables.ts';
import { waitsForInput } from '../../services/fuxi/core/task-graph.ts';
import { checkCaller, checkSubmitter } from './check-submitter.ts';
import { refuse } from './failures.ts';
import type { FuxiServices } from './services.ts';

/**
 * Resolves the table names in the job's queries, and checks that its submitter may run it.
 * @param signed the whole job, which the signature covers
 * @param wanted the job with only the tasks to plan
 * @param signedId the workflow id in the signature; by default, that of the calling workflow
 */
export async function admitJob(
  { submitters, sql }: FuxiServices,
  signed: Job,
  wanted: Job,
  signedId?: string,
): Promise<{ job: Job; links: JobLinks }> {
  const hasQuery = Object.values(wanted.tasks).some(({ program }) => 'sql' in program);
  const linked = hasQuery ? await sql.link(wanted) : { ...linkTables(wanted), links: {} };
  if (submitters)
    await checkSubmitter(
      submitters,
      signed,
      signedId ?? activityInfo().workflowExecution!.workflowId,
      Date.now(),
      linked.ok ? linked.job : wanted,
    );
  checkCaller(linked.ok ? linked.job : wanted);
  if (!linked.ok) throw invalidJob(linked.problems);
  return linked;
}

/** Validates SQL up front. Otherwise an error in the query of a downstream task would appear only after the upstream tasks have run. */
export async function assertQueriesAreValid({ sql }: FuxiServices, job: Job): Promise<void> {
  const hasLaterQuery = Object.values(job.tasks).some(
    (task) => 'sql' in task.program && (task.input.kind !== 'files' || waitsForInput(task)),
  );
  if (hasLaterQuery) assertNoProblems(await sql.problems(job));
}

const invalidJob = (problems: Problem[]): Error => refuse('InvalidJob', describeProblems(problems), { details: [problems] });

export function assertNoProblems(problems: Problem[]): void {
  if (problems.length > 0) throw invalidJob(problems);
}
