/** The first checks of a job that is planned: its queries, and its submitter. Failures: InvalidJob, SubmitterUnknown, PermissionDenied. */

import { activityInfo } from '@temporalio/activity';
import type { Problem } from '../../../services/base/problems.ts';
import { type Job, ownerOf } from '../../../services/fuxi/core/document/job.ts';
import { type JobLinks, linkTables } from '../../../services/fuxi/core/document/link-tables.ts';
import { mirrorsOf } from '../../../services/fuxi/core/document/mirror-task.ts';
import { waitsForInput } from '../../../services/fuxi/core/document/task-graph.ts';
import { lineageProblems } from '../../../services/fuxi/core/job-master/task-origins.ts';
import type { PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { linkTotalsChecks } from '../cursors/partial-input.ts';
import { invalidJob } from '../failures.ts';
import { pendingLoadsOf } from '../inputs/loads-into.ts';
import { needsViewTask, resolveJob } from '../inputs/resolve-task.ts';
import type { TaskPrograms } from '../record/observe-program.ts';
import { jobPrograms } from '../record/observe-program.ts';
import { NO_FILES } from '../reuse/read-program-files.ts';
import type { FuxiServices } from '../services.ts';
import { selfAppendProblems } from './check-appends.ts';
import { checkCaller, checkSubmitter, inputNamesOf } from './check-submitter.ts';
import { findSlots } from './find-slots.ts';
import { markNewSchema } from './new-schema.ts';

export interface AdmittedJob {
  job: Job;
  links: JobLinks;
  /** The job with only the links that its document determines. Its programs are hashed, so that `job days` needs no catalogue. */
  declared: Job;
  /** The job with all that its tasks would read now, directly or through views. */
  resolved: Job;
  /** About the names in its queries. */
  warnings: string[];
}

/**
 * Resolves the table names in the job's queries, and checks that its submitter may run it.
 * @param signed the whole job, which the signature covers
 * @param wanted the job with only the tasks to plan
 * @param signedId the workflow id in the signature; by default, that of the calling workflow
 */
export async function admitJob(services: FuxiServices, signed: Job, wanted: Job, signedId?: string): Promise<AdmittedJob> {
  const { submitters, sql } = services;
  const hasQuery = Object.values(wanted.tasks).some(({ program }) => program.kind === 'sql');
  const linked = hasQuery ? await sql.link(wanted) : { ...linkTables(wanted), links: {}, warnings: [] };
  const resolved = linked.ok ? await markNewSchema(services, await resolveJob(services, linked.job)) : wanted;
  if (submitters) await checkSubmitter(submitters, signed, signedId ?? activityInfo().workflowExecution!.workflowId, Date.now(), resolved);
  checkCaller(resolved);
  if (!linked.ok) throw invalidJob(linked.problems);

  assertNoProblems([...lineageProblems(resolved), ...selfAppendProblems(resolved)]);
  const links: JobLinks = { ...linked.links, ...(await linkTotalsChecks(services, linked.job, linked.links)) };
  for (const [name, task] of Object.entries(linked.job.tasks)) {
    const pendingLoads = pendingLoadsOf(resolved, resolved.tasks[name]!);
    if (pendingLoads.length > 0) links[name] = { tables: {}, ...links[name], pendingLoads };
    const mirrors = mirrorsOf(resolved, resolved.tasks[name]!);
    if (mirrors.length > 0) links[name] = { tables: {}, ...links[name], mirrors };
    if (resolved.tasks[name]!.load?.createsSchema) links[name] = { tables: {}, ...links[name], createsSchema: true };
    if (!task.when && needsViewTask(task, resolved.tasks[name]!)) links[name] = { tables: {}, ...links[name], hasViewInput: true };
  }
  for (const [name, limits] of await findSlots(services, resolved)) links[name] = { tables: {}, ...links[name], ...limits };
  const complete = linkTables(wanted, links);
  if (!complete.ok) throw invalidJob(complete.problems);
  return { job: complete.job, links, declared: linked.job, resolved, warnings: linked.warnings ?? [] };
}

/** Validates SQL up front. Otherwise an error in the query of a downstream task would appear only after the upstream tasks have run. */
export async function assertQueriesAreValid({ sql }: FuxiServices, job: Job): Promise<void> {
  const hasLaterQuery = Object.values(job.tasks).some(
    (task) => task.program.kind === 'sql' && (task.inputs.input?.kind !== 'files' || waitsForInput(task)),
  );
  if (hasLaterQuery) assertNoProblems(await sql.problems(job));
}

export function assertNoProblems(problems: Problem[]): void {
  if (problems.length > 0) throw invalidJob(problems);
}

/** The programs of each task. A task that only reads a view for another one has none of its own. */
export async function admittedPrograms(pangu: PanguClient, { job, declared }: AdmittedJob): Promise<Record<string, TaskPrograms>> {
  return {
    ...Object.fromEntries(job.order.map((name) => [name, { versions: {}, files: NO_FILES }])),
    ...(await jobPrograms(pangu, declared)),
  };
}

export const admittedInputs = ({ submitters }: FuxiServices, { tasks }: Job, name: string): Pick<PlannedTask, 'admitted'> =>
  submitters ? { admitted: inputNamesOf(tasks[name] ?? tasks[ownerOf(name)]!) } : {};
