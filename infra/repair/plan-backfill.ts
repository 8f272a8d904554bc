/** The planner of all backfills. It runs in an activity of their workflow. */

import { ApplicationFailure } from '@temporalio/common';
import { outputKey } from '../../activities/fuxi/schedule/match-outputs.ts';
import { hasCode, messageOf } from '../../services/base/errors.ts';
import { describeProblems } from '../../services/base/problems.ts';
import { shellWord } from '../../services/base/shell-words.ts';
import { quantity } from '../../services/base/units.ts';
import { type Backfill, type BackfillPlan, type RepairPlan, repairOf } from '../../services/fuxi/backfill-contract.ts';
import { isStepTable } from '../../services/fuxi/core/job-master/pipelines.ts';
import { repairProblems } from '../../services/fuxi/core/schedule/repair-checks.ts';
import { outputName } from '../../services/lineage/core/locations.ts';
import { jobSchedules } from '../temporal/job-schedules.ts';
import { UsageError } from '../terminal/action.ts';
import { rangeOf, readHistory } from './job-history.ts';
import { planRepair } from './plan-repair.ts';
import type { PlannerSources } from './planner-sources.ts';
import { readDatesGraph } from './read-dates-graph.ts';
import { type RepairGraph, readGraph } from './read-graph.ts';

/** Keeps the plan within a payload. */
const NOTES_MAX = 1_000;

/** Failures: InvalidBackfill, PermissionDenied. */
export async function planBackfill(sources: PlannerSources, request: Backfill, runId: string): Promise<BackfillPlan> {
  try {
    const { notes, warnings, ...plan } = await (request.dates ? planDates(sources, request, runId) : planPeriods(sources, request));
    return {
      ...plan,
      ...(warnings && { warnings: warnings.slice(0, NOTES_MAX) }),
      notes: notes.length > NOTES_MAX ? [...notes.slice(0, NOTES_MAX), `and ${notes.length - NOTES_MAX} more`] : notes,
    };
  } catch (error) {
    const isFinal = error instanceof UsageError || hasCode(error, 'TooManyRecords', 'InvalidTarget', 'PermissionDenied');
    throw isFinal ? ApplicationFailure.nonRetryable(messageOf(error), 'InvalidBackfill') : error;
  }
}

async function planDates(sources: PlannerSources, { job, dates = [] }: Backfill, runId: string): Promise<BackfillPlan> {
  return { ...planRepair(await readDatesGraph(sources, job, dates, runId), { job: job.name, dates }), jobs: [] };
}

async function planPeriods(sources: PlannerSources, request: Backfill): Promise<BackfillPlan> {
  const { job: document, to, downstream } = request;
  const { name } = document;
  const history = await readHistory(sources, name, { document });
  if (to !== undefined && to > history.now) throw new UsageError(`--to is in the future: it is ${history.now}`);
  const others = (downstream ? await jobSchedules(sources.client) : []).filter(
    (other) => other.name !== name && !sources.refusal({ kind: 'see' }, other.document),
  );
  const graph = await readGraph(sources, history, rangeOf(history, request), downstream ? [{ name, document }, ...others] : []);
  const { runs, notes, warnings } = planRepair(graph.nodes, { ...request, job: name });

  const jobs: BackfillPlan['jobs'] = [];
  for (const other of others.filter((each) => runs.some(({ job }) => job === each.name))) {
    const refusal = sources.refusal({ kind: 'control' }, other.document);
    if (refusal) throw ApplicationFailure.nonRetryable(`you may not control the schedule of ${other.name}: ${refusal}`, 'PermissionDenied');
    jobs.push({ document: { ...other.document, name: other.name }, memo: other.described.action.memo ?? {} });
  }
  const problems = repairProblems(repairOf(request, { jobs, runs, notes: [] }));
  if (problems.length > 0) throw new UsageError(`the backfill can't start: ${describeProblems(problems)}`);
  return { jobs, runs, warnings, notes: [...new Set([...(warnings ?? []), ...notesOn(graph, runs, request), ...notes])] };
}

/** Says what may be out of date even after the repair. */
function notesOn({ nodes, unscheduled, withheld }: RepairGraph, runs: RepairPlan['runs'], { job: { name }, only }: Backfill): string[] {
  const planned = new Set(runs.map(({ job, period }) => `${job} ${period}`));
  const running = new Set(nodes.filter(({ job, period }) => planned.has(`${job} ${period}`)));
  const renewed = new Set([...running].flatMap(({ outputs }) => outputs));
  const left = nodes.filter((node) => node.job === name && node.isChosen && node.state === 'unknown' && !running.has(node));
  // If they were asked for, each has a note of its own.
  const unchecked = only?.includes('unknown') ? [] : left;
  const spared = unchecked.filter(({ risk, merged }) => risk || merged.length > 0).length;
  const unknown = unchecked.length - spared;
  const readers = unscheduled
    .filter(({ output, reader }) => renewed.has(outputKey(output)) && !isStepTable(reader.output.location))
    .map(
      ({ reader }) =>
        `no schedule renews ${outputName(reader.output)}; afterwards, use: feitian job run-again ${shellWord(reader.workflowId)}`,
    );
  return [
    ...(unknown > 0
      ? [`the state of ${quantity(unknown, 'period')} of ${name} is unknown; to run those too, add "unknown" to --only`]
      : []),
    ...(spared > 0
      ? [
          `the state of ${quantity(spared, 'period')} of ${name} is unknown, so corrections of the input may be missing; a repair spares these, because another run could do harm. See: feitian job days ${shellWord(name)}`,
        ]
      : []),
    ...(withheld > 0 ? ['outputs that you may not read were made from these jobs too'] : []),
    ...new Set(readers),
  ];
}
