/** The planner of `feitian plan`. It changes nothing, and its result has only what the caller may see. */

import { mapInParallel } from '../../../services/base/in-parallel.ts';
import type { AffectedJob, ApplyPlan, PlanProblem, ProbeOutcome, StaleJob } from '../../../services/fuxi/repository-contract.ts';
import { hasOtherWork } from '../../../services/fuxi/repository-contract.ts';
import { admitJobs } from './admit-jobs.ts';
import { callWarnings } from './check-calls.ts';
import { checkColumns } from './check-columns.ts';
import { mergeWarnings } from './check-merges.ts';
import { checkMirrors } from './check-mirrors.ts';
import { referenceProblems } from './check-references.ts';
import { requestProblems } from './check-request.ts';
import { writerProblems } from './check-writers.ts';
import type { RepositoryContext } from './context.ts';
import { maySee } from './context.ts';
import { findStale } from './find-stale.ts';
import { compareJobs, isOfRepository, publicChange } from './match-schedules.ts';
import { unchangedMirrors } from './mirrors-to-try.ts';
import type { Planning } from './planning.ts';
import { beginPlanning, lastDateOf } from './planning.ts';

export async function planApply(context: RepositoryContext, outcomes: readonly ProbeOutcome[]): Promise<ApplyPlan> {
  const { repository } = context.request;
  const comparison = await compareJobs(context);
  const admitted = await admitJobs(context, comparison);
  const planning = await beginPlanning(context, comparison, admitted.nodes, outcomes);
  const { columns, problems } = await checkColumns(planning);
  const own = comparison.schedules.filter((each) => isOfRepository(each, repository) && maySee(context, each.document));
  const applied = distinct(own.map((each) => each.revision!));
  const all = [
    ...requestProblems(context, applied),
    ...admitted.problems,
    ...(await referenceProblems(planning)),
    ...(await writerProblems(planning)),
    ...checkMirrors(planning),
    ...problems,
    ...(await callWarnings(planning)),
  ];
  const stale = repository ? await staleJobs(planning) : [];
  return {
    jobs: comparison.changes.map(publicChange),
    problems: distinct([
      ...all,
      ...stale.flatMap(({ job }) => firstRunWarnings(planning, job)),
      ...stale.flatMap((each) => mergeWarnings(planning, each)),
    ]),
    columns,
    stale,
    affected: repository ? await affectedJobs(planning) : [],
    unchangedMirrors: unchangedMirrors(planning, columns),
    applied,
    state: comparison.state,
  };
}

const distinct = <Item>(items: readonly Item[]): Item[] => [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];

const firstRunWarnings = ({ graph, changes }: Planning, job: string): PlanProblem[] =>
  changes
    .filter((each) => each.kind === 'new' && !each.from && graph.before(job).includes(each.job))
    .map((each) => ({ level: 'warning', job, message: `it needs the new job ${each.job}; run or backfill that before a repair` }));

async function staleJobs({ changes, graph, request, sources, historyOf, recordsOf }: Planning): Promise<StaleJob[]> {
  const judged = changes.filter(
    (each) => each.document?.schedule && graph.named(each.job)?.isSent && (request.repair || hasOtherWork(each)),
  );
  const found = await mapInParallel(judged, 1, async ({ job }) => {
    const history = await historyOf(job);
    return history && findStale(sources, job, history, (await recordsOf(job))!);
  });
  return found.filter((each) => each !== undefined);
}

function affectedJobs(planning: Planning): Promise<AffectedJob[]> {
  const { graph } = planning;
  const visible = planning.affected.filter(({ document }) => document.schedule && maySee(planning, document));
  return mapInParallel(visible, 4, async ({ name, inputs, isSent }) => ({
    job: name,
    after: graph.before(name).filter((other) => visible.some((each) => each.name === other)),
    lastDate: await lastDateOf(planning, name),
    sharedInputs: inputs.flatMap((input) =>
      isSent &&
      input.kind === 'sql' &&
      graph.writersOf(input).filter((writer) => writer.name !== name && visible.includes(writer)).length > 1
        ? input.table.sqlTable
        : [],
    ),
  }));
}
