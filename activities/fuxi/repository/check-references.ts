/** Checks the jobs, secrets and connections that documents name, and looks for cycles between jobs. */

import { ApplicationFailure } from '@temporalio/activity';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { isExport } from '../../../services/fuxi/core/document/job.ts';
import { onChangeOf, watchedInputs } from '../../../services/fuxi/core/schedule/watched-inputs.ts';
import type { PlanProblem } from '../../../services/fuxi/repository-contract.ts';
import { mayRead } from '../../../services/repair/core/match-outputs.ts';
import { findSlots } from '../admit/find-slots.ts';
import { planSecrets } from '../plan/plan-secrets.ts';
import { maySee } from './context.ts';
import type { JobNode } from './job-graph.ts';
import { isAwaited } from './job-graph.ts';
import type { Planning } from './planning.ts';
import { describeJob, mayBeInBrokenJob } from './planning.ts';

export async function referenceProblems(planning: Planning): Promise<PlanProblem[]> {
  const problems = [...planning.graph.nodes.flatMap((node) => afterProblems(planning, node)), ...cycleProblems(planning)];
  for (const { job, resolved } of planning.graph.nodes.filter(({ isSent }) => isSent))
    for (const task of Object.values(resolved.tasks)) {
      const report =
        (field: string) =>
        (error: unknown): void => {
          if (!(error instanceof ApplicationFailure)) throw error;
          problems.push({
            level: 'error',
            job: job.name,
            path: `tasks.${task.owner}.${field}`,
            message: error.message.replace(`task ${task.name}: `, ''),
          });
        };
      // Making the credentials of `bind` would be a change.
      await planSecrets(planning.services, job, { ...task, bind: undefined }).catch(report('secrets'));
      await findSlots(planning.services, { ...job, tasks: { task } }).catch(
        report(isExport(task.program) ? 'output' : task.uses ? 'uses' : 'input'),
      );
    }
  return problems;
}

function afterProblems(planning: Planning, node: JobNode): PlanProblem[] {
  const { graph, replaced, changes, known } = planning;
  return (node.job.after?.jobs ?? []).flatMap((awaited, i): PlanProblem | [] => {
    const { name } = awaited;
    const isMeant = (other: Pick<Job, 'name' | 'quotaGroup'>): boolean => isAwaited(awaited, other) && maySee(planning, other);
    if (graph.nodes.some(({ job, document }) => isMeant(job) && document.schedule) || mayBeInBrokenJob(planning, name)) return [];
    const renamed =
      graph.nodes.find(({ job }) => job.renamedFrom?.includes(name) && isMeant({ ...job, name }))?.name ??
      changes.find(({ from }) => from === name)?.job;
    const lost = replaced.find(({ job }) => isMeant(job));
    const fate = renamed ? `is renamed to ${renamed}` : 'loses its schedule';
    if (!node.isSent) {
      // Without a group, a name never means the job of another team.
      const isBroken = lost && (awaited.group ?? node.job.quotaGroup).split('/')[0] === lost.job.quotaGroup.split('/')[0];
      return isBroken
        ? {
            level: 'error',
            job: renamed,
            path: 'name',
            message: `${name} ${fate}, but ${describeJob(planning, node)} still has it in "after"`,
          }
        : [];
    }
    const at = { job: node.name, path: `after.jobs[${i}]` };
    if (renamed || lost) return { level: 'error', ...at, message: `${name} ${fate}` };
    if (graph.nodes.some(({ job }) => isMeant(job)) || known.some(isMeant))
      return { level: 'warning', ...at, message: `${name} has no schedule, so each run waits until somebody submits it` };
    return {
      level: 'error',
      ...at,
      message: `there is no job ${name}${planning.sent.isIncomplete ? ", unless a file that can't be read has it" : ''}`,
    };
  });
}

function cycleProblems(planning: Planning): PlanProblem[] {
  const { graph } = planning;
  const scheduled = graph.nodes.filter(({ document }) => document.schedule);
  const awaitedToday = ({ job }: JobNode): JobNode[] =>
    scheduled.filter((other) => job.after?.jobs.some((each) => isAwaited(each, other.job) && job.date!.startsWith(each.date)));
  const watched = (node: JobNode): JobNode[] =>
    (onChangeOf(node.document) ? watchedInputs(node.document, node.resolved) : []).flatMap((input) =>
      graph.writersOf(input).filter((other) => other !== node && other.outputs.some((output) => mayRead(input, output))),
    );
  const read = (node: JobNode): JobNode[] => graph.before(node.name).map((name) => graph.named(name)!);
  const reported = new Set<JobNode>();
  const find = (edges: (node: JobNode) => JobNode[], level: PlanProblem['level'], path: string, what: string): PlanProblem[] =>
    scheduled.flatMap((node) => {
      const cycle = node.isSent && !reported.has(node) && cycleThrough(node, edges);
      if (!cycle) return [];
      for (const each of cycle) reported.add(each);
      const names = cycle.map(({ name, document }) => (maySee(planning, document) ? name : '(not shown)'));
      return { level, job: node.name, path, message: `these jobs ${what} in a cycle: ${names.join(' → ')}` };
    });
  return [
    ...find(awaitedToday, 'error', 'after', 'wait for each other'),
    ...find(watched, 'error', 'schedule.onChange', 'start each other'),
    ...find(read, 'warning', 'tasks', "build on each other's earlier runs"),
  ];
}

/** The shortest one. */
function cycleThrough(start: JobNode, edges: (node: JobNode) => JobNode[]): JobNode[] | undefined {
  const paths = new Map([[start, [start]]]);
  for (const [node, path] of paths)
    for (const next of edges(node)) {
      if (next === start) return [...path, start];
      if (!paths.has(next)) paths.set(next, [...path, next]);
    }
  return undefined;
}
