/** The first checks of a request: its documents, the caller's rights, and whose schedules it would replace. */

import { messageOf } from '../../../services/base/errors.ts';
import type { Problem } from '../../../services/base/problems.ts';
import { formatBytes } from '../../../services/base/units.ts';
import { sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { isDeployedPipeline } from '../../../services/fuxi/core/job-master/pipelines.ts';
import { lineageProblems } from '../../../services/fuxi/core/job-master/task-origins.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { onChangeOf, watchedInputs } from '../../../services/fuxi/core/schedule/watched-inputs.ts';
import type { PlanProblem } from '../../../services/fuxi/repository-contract.ts';
import { tableResources } from '../../../services/odps/client.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { selfAppendProblems } from '../admit/check-appends.ts';
import { assertOwnConnections, missingRight } from '../admit/check-submitter.ts';
import { findWatchProblem } from '../repair/find-watch-problem.ts';
import type { RepositoryContext } from './context.ts';
import type { JobNode } from './job-graph.ts';
import { compileJob, mentionOf, nodeOf } from './job-graph.ts';
import type { Comparison } from './match-schedules.ts';
import { isOfRepository } from './match-schedules.ts';

/** A schedule is one payload, which also has its times. */
const DOCUMENT_BYTES_MAX = 1_900_000;
const SINGLE_RUN_FIELDS = ['date', 'trial', 'promotes', 'selection', 'rebuild'];

/** @returns the jobs that are valid, and that the caller may run */
export async function admitJobs(
  context: RepositoryContext,
  comparison: Comparison,
): Promise<{ nodes: JobNode[]; problems: PlanProblem[] }> {
  const [nodes, problems]: [JobNode[], PlanProblem[]] = [[], []];
  for (const { document } of context.sent.jobs) {
    const job = document.name;
    const compiled = await compileJob(context, document, true);
    const node = Array.isArray(compiled) ? compiled : await withoutUnreadable(context, compiled, problems);
    const refusal = !Array.isArray(node) && whyNotRunnable(context, node);
    if (Array.isArray(node))
      problems.push(...node.map((problem): PlanProblem => ({ level: 'error', job, ...problem })), {
        level: 'unchecked',
        job,
        message: 'its queries, outputs and readers are checked once its mistakes are corrected',
      });
    else if (refusal) problems.push({ level: 'error', cause: 'rights', job, message: `you may not run this job: ${refusal}` });
    else {
      nodes.push(node);
      const found = [
        ...lineageProblems(node.resolved),
        ...selfAppendProblems(node.resolved),
        ...(await scheduleProblems(context, document)),
      ];
      problems.push(...found.map((problem): PlanProblem => ({ level: 'error', job, ...problem })));
    }
  }
  return { nodes, problems: [...problems, ...ownerProblems(context, comparison)] };
}

/** A mistyped task is a table outside a member's schema. Each such reader is reported and blanked, so that the other tasks are still checked. */
async function withoutUnreadable(
  { caller, mayRead, services }: RepositoryContext,
  node: JobNode,
  problems: PlanProblem[],
): Promise<JobNode> {
  const blanked: Job['tasks'] = {};
  for (const task of caller?.areJobsChecked ? Object.values(node.job.tasks) : [])
    for (const [, { sqlTable }] of sqlTablesOf(task).filter(([, source]) => !mayRead(jobTableName(source.sqlTable)))) {
      const message = `there is no task ${sqlTable}, and a table of this name needs the right ${tableResources(jobTableName(sqlTable), caller!.cluster)[0]}:read`;
      problems.push({ level: 'error', cause: 'rights', ...mentionOf(node, task, sqlTable), message });
      blanked[task.name] = { ...task, program: { kind: 'command', command: [] }, inputs: {} };
    }
  return Object.keys(blanked).length === 0
    ? node
    : nodeOf(services, { ...node, job: { ...node.job, tasks: { ...node.job.tasks, ...blanked } } });
}

export function whyNotRunnable({ caller, sources }: RepositoryContext, { document, job, resolved }: JobNode): string | undefined {
  try {
    assertOwnConnections(resolved);
    if (!caller?.areJobsChecked || caller.isAdministrator) return undefined;
    // A new pipeline's task queue becomes its team's only with the upload.
    const checked = isDeployedPipeline(document) ? { ...document, pipeline: undefined } : document;
    return (
      sources.refusal({ kind: 'start' }, checked) ??
      missingRight(caller, resolved, onChangeOf(document) ? watchedInputs(document, job) : [])
    );
  } catch (error) {
    return messageOf(error);
  }
}

async function scheduleProblems({ sources, applied }: RepositoryContext, document: JsonObject): Promise<Problem[]> {
  if (!document.schedule) return [];
  const problems = SINGLE_RUN_FIELDS.filter((path) => document[path]).map((path) => ({ path, message: 'is for a single run; remove it' }));
  if (Buffer.byteLength(JSON.stringify(document)) > DOCUMENT_BYTES_MAX)
    problems.push({ path: 'tasks', message: `have more than ${formatBytes(DOCUMENT_BYTES_MAX)} with their queries; divide the job` });
  const { workflow = '' } = (document.pipeline ?? {}) as { workflow?: string };
  if (applied.isOwnWorkflowType(workflow))
    problems.push({ path: 'pipeline', message: `${workflow} is a workflow type of Feitian; choose another name` });
  const message = onChangeOf(document) && (await findWatchProblem(sources, document));
  return message ? [...problems, { path: 'schedule.onChange', message }] : problems;
}

export function ownerProblems({ request: { repository }, sources }: RepositoryContext, { changes, others }: Comparison): PlanProblem[] {
  return changes.flatMap(({ job, stored, former, document, isPipeline }) => {
    const problem = (message: string, cause?: 'rights'): PlanProblem => ({ level: 'error', cause, job, path: 'name', message });
    if (document?.schedule && others.some(({ name }) => name === job))
      return problem('a schedule that you may not see has this name; choose another', 'rights');
    return (stored ? [stored, ...former] : former).flatMap((schedule) => {
      const { name, revision: owner } = schedule;
      const refusal = sources.refusal({ kind: 'control' }, schedule.document);
      if (refusal) return problem(`you may not change the schedule of ${name}: ${refusal}`, 'rights');
      if (isPipeline && !isDeployedPipeline(schedule.document))
        return problem(`a job that is no pipeline has the schedule ${name}; set another "config.name"`);
      if (!repository || !owner || isOfRepository(schedule, repository)) return [];
      const advice =
        owner.name === repository.name
          ? `if that is this one, write "quotaGroup: ${owner.quotaGroup}" in feitian.yaml`
          : 'to move the job, remove it there first';
      return problem(`the schedule of ${name} belongs to the repository ${owner.name} of the quota group ${owner.quotaGroup}; ${advice}`);
    });
  });
}
