/** The planner of all backfills. It runs in an activity of their workflow. */

import { ApplicationFailure } from '@temporalio/common';
import { hasCode, messageOf } from '../../../services/base/errors.ts';
import { describeProblems } from '../../../services/base/problems.ts';
import { type Backfill, type BackfillPlan, repairOf } from '../../../services/fuxi/backfill-contract.ts';
import { repairProblems } from '../../../services/fuxi/core/schedule/repair-checks.ts';
import { RepairError } from '../../../services/repair/contract.ts';
import { rangeOf } from '../../../services/repair/core/job-history.ts';
import { planRepair, type RepairChoice } from '../../../services/repair/core/plan-repair.ts';
import { notesOn } from '../../../services/repair/core/repair-notes.ts';
import { readDatesGraph } from './read-dates-graph.ts';
import { type RootJob, readGraph } from './read-graph.ts';
import { readHistory } from './read-history.ts';
import type { PlannerSources } from './sources.ts';

/** Keeps the plan within a payload. */
const NOTES_MAX = 1_000;

/** Failures: InvalidBackfill, PermissionDenied. */
export async function planBackfill(sources: PlannerSources, request: Backfill, runId: string): Promise<BackfillPlan> {
  try {
    const { notes, warnings, ...plan } = await (request.dates ? planDates(sources, request, runId) : planPeriods(sources, request));
    return { ...plan, ...(warnings && { warnings: warnings.slice(0, NOTES_MAX) }), notes: limitNotes(notes) };
  } catch (error) {
    throw planningFailure(error);
  }
}

export const limitNotes = (notes: string[]): string[] =>
  notes.length > NOTES_MAX ? [...notes.slice(0, NOTES_MAX), `and ${notes.length - NOTES_MAX} more`] : notes;

/** Turns an error that no retry would cure into the failure InvalidBackfill. */
export function planningFailure(error: unknown): unknown {
  if (hasCode(error, 'InvalidRequest')) return ApplicationFailure.nonRetryable(error.reason, 'InvalidBackfill');
  const isFinal = hasCode(error, 'TooManyRecords', 'InvalidTarget', 'PermissionDenied');
  return isFinal ? ApplicationFailure.nonRetryable(messageOf(error), 'InvalidBackfill') : error;
}

async function planDates(sources: PlannerSources, { job, dates = [] }: Backfill, runId: string): Promise<BackfillPlan> {
  return { ...planRepair(await readDatesGraph(sources, job, dates, runId), { job: job.name, dates }), jobs: [] };
}

async function planPeriods(sources: PlannerSources, request: Backfill): Promise<BackfillPlan> {
  const { job: document, to } = request;
  const history = await readHistory(sources, document.name, { document });
  if (to !== undefined && to > history.now) throw new RepairError('InvalidRequest', `--to is in the future: it is ${history.now}`);
  const plan = await planFromRoots(sources, [{ history, range: rangeOf(history, request) }], request, () => 'add "unknown" to --only');
  const problems = repairProblems(repairOf(request, { ...plan, notes: [] }));
  if (problems.length > 0) throw new RepairError('InvalidRequest', `the backfill can't start: ${describeProblems(problems)}`);
  return plan;
}

/** Makes one plan for all roots. Its `jobs` are the other jobs that run. @param unknownAdvice as for `notesOn` */
export async function planFromRoots(
  sources: PlannerSources,
  roots: readonly RootJob[],
  options: Omit<RepairChoice, 'job'>,
  unknownAdvice: (job: string) => string,
): Promise<BackfillPlan> {
  const own = roots.map(({ history }) => ({ name: history.name, document: history.document! }));
  const choice = { ...options, job: own.map(({ name }) => name) };
  const others = (choice.downstream ? await sources.schedules.ofJobs() : []).filter(
    (other) => !choice.job.includes(other.name) && !sources.refusal({ kind: 'see' }, other.document),
  );
  const graph = await readGraph(sources, roots, choice.downstream ? [...own, ...others] : []);
  const { runs, notes, warnings } = planRepair(graph.nodes, choice);

  const jobs: BackfillPlan['jobs'] = [];
  for (const other of others.filter((each) => runs.some(({ job }) => job === each.name))) {
    const refusal = sources.refusal({ kind: 'control' }, other.document);
    if (refusal) throw ApplicationFailure.nonRetryable(`you may not control the schedule of ${other.name}: ${refusal}`, 'PermissionDenied');
    jobs.push({ document: { ...other.document, name: other.name }, memo: other.memo });
  }
  return { jobs, runs, warnings, notes: [...new Set([...(warnings ?? []), ...notesOn(graph, runs, choice, unknownAdvice), ...notes])] };
}
