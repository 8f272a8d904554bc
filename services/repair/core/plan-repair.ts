/**
 * Decides which periods a backfill runs, and in which order. The periods of all jobs are the nodes of one graph. The repair covers the chosen periods
 * of some jobs, the *roots*, and with `downstream` all that depends on them. Of these, a period runs if its state is asked for, or if one that it
 * depends on runs. So the same command continues a repair that has failed halfway.
 *
 * Whether a run does harm depends on the runs before it. So two plans must never be joined: plan once, with the roots of both.
 */

import { asWarnings, joinNotes } from '../../base/notes.ts';
import { shellWord } from '../../base/shell-words.ts';
import type { RepairPlan } from '../../fuxi/backfill-contract.ts';
import { briefly } from '../../fuxi/core/job-master/warnings.ts';
import { isPath } from '../../lineage/core/locations.ts';
import { RepairError } from '../contract.ts';
import { type LateMerge, MergeOrder } from './merge-order.ts';
import { plannedStateRisk } from './past-state.ts';
import { hasData, type Period, type PeriodState, ranWith } from './periods.ts';
import { PlannedRuns } from './planned-runs.ts';
import type { Rerun } from './rerun-risk.ts';
import { replacedBy, SharedOutputs } from './shared-outputs.ts';
import { type Part, partWithout } from './spare-tasks.ts';

export interface PeriodNode extends Period, Rerun {
  job: string;
  /** The period is among the days that the user has chosen. */
  isChosen: boolean;
  /** The keys of its outputs. */
  outputs: string[];
  /** Those of them that it also reads. */
  ownInputs: string[];
  /** Those of them into which it merges rows by key. */
  merged: string[];
  /** A pipeline declares no outputs, so it may publish more than `outputs` lists. */
  isPipeline: boolean;
  /** The keys of what a pipeline's latest run has published, for whichever period. Absent unless that had the present version and parameters. */
  stepOutputs?: string[] | undefined;
  upstream: Map<PeriodNode, Dependency>;
}

export interface Dependency {
  /** The job's `after` names that period. */
  waits: boolean;
  /** The keys of the outputs of that period that the job reads. */
  reads: string[];
}

export interface RepairChoice {
  /** The job of the roots, or several. */
  job: string | readonly string[];
  /** @default all roots run */
  only?: readonly PeriodState[] | undefined;
  /** The jobs whose failed periods are asked for, beside the states in `only`. */
  retried?: readonly string[] | undefined;
  downstream?: boolean | undefined;
  /** The dates of the roots, if all of them must run, preferably in this order. */
  dates?: readonly string[] | undefined;
}

const nameOf = ({ job, period }: PeriodNode): string => `${job} ${period}`;

/** @param nodes the periods of each job in the order of their dates */
export function planRepair(nodes: readonly PeriodNode[], choice: RepairChoice): RepairPlan {
  const merges = new MergeOrder(nodes);
  // Only a whole plan shows whether the later periods follow a merge. Sparing it can take further runs out of the plan.
  const harmful = new Map<PeriodNode, LateMerge>();
  for (;;) {
    const { planned, notes, warnings } = planRuns(nodes, choice, merges, harmful);
    const late = merges.lateMerges((node) => planned.has(node) && !planned.partialOutputsOf(node));
    const found = late.flat().filter(({ node }) => hasData(node) && !harmful.has(node));
    if (found.length === 0)
      return {
        runs: planned.runs,
        notes,
        ...joinNotes(asWarnings([...late.flatMap(([first]) => (first ? mergeWarning(first) : [])), ...warnings]), notes),
      };
    for (const merge of found) harmful.set(merge.node, merge);
  }
}

function planRuns(
  nodes: readonly PeriodNode[],
  { job, only, retried = [], downstream, dates }: RepairChoice,
  merges: MergeOrder,
  harmful: ReadonlyMap<PeriodNode, LateMerge>,
): { planned: PlannedRuns; notes: string[]; warnings: string[] } {
  const rootJobs = new Set([job].flat());
  const isRoot = (node: PeriodNode): boolean => rootJobs.has(node.job) && node.isChosen;
  const isRetried = (node: PeriodNode): boolean => node.state === 'failed' && retried.includes(node.job);
  const isNamed = (node: PeriodNode): boolean => !only && isRoot(node);
  const isAskedFor = (node: PeriodNode): boolean => (only ? only.includes(node.state) || isRetried(node) : isRoot(node));
  const covered = coveredBy(nodes, nodes.filter(isRoot), downstream ?? false);
  const shared = new SharedOutputs(nodes.filter((node) => hasData(node) || (covered.has(node) && node.isChosen && isAskedFor(node))));
  const overwriters = shared.overwritersAmong(nodes.filter((node) => covered.has(node) && (dates || !shared.isReplaced(node))));
  const predecessorsOf = (node: PeriodNode, among: Pick<PlannedRuns, 'has'>): PeriodNode[] => [
    ...new Set([...node.upstream.keys(), ...(overwriters.get(node) ?? []), ...merges.previous(node, (other) => among.has(other))]),
  ];
  const rank = (node: PeriodNode): number => (!dates ? 0 : node.isChosen ? dates.indexOf(node.date) : dates.length);
  const candidates = new Set([...covered, ...overwriters.keys()].sort((a, b) => rank(a) - rank(b) || a.period.localeCompare(b.period)));

  const planned = new PlannedRuns();
  const notes: string[] = [];
  const warnings: string[] = [];
  /** Periods that stay stale to keep their data, and those that are stale only because of them. */
  const spared = new Set<PeriodNode>();
  for (const node of sortTopologically(candidates, (each) => predecessorsOf(each, candidates))) {
    const needed = neededBy(node).filter((other) => renews(planned, other, node.upstream.get(other)!));
    const replacers = hasData(node) ? (overwriters.get(node) ?? []).filter((other) => planned.has(other)) : [];
    const overwriter = replacers.find((other) => planned.partialOutputsOf(other)?.some((key) => node.outputs.includes(key)) ?? true);
    if (only && node.isInherited && !overwriter && needed.length === 0 && neededBy(node).some((other) => spared.has(other))) {
      spared.add(node);
      continue;
    }
    const overwrite = overwriter && `${nameOf(overwriter)} replaces ${commonOutput(overwriter, node)}`;
    const state = dates ? 'in the range' : [node.state, ...node.reasons.slice(0, 1)].join(': ');
    const why =
      covered.has(node) && isAskedFor(node) ? state : (overwrite ?? (downstream && needed[0] && `depends on ${nameOf(needed[0])}`));
    if (!why) continue;

    const earlierRuns = runsBefore(node, needed, planned);
    const ownRisk = node.risk ?? plannedStateRisk(node, earlierRuns);
    const merge = ownRisk || overwrite ? undefined : harmful.get(node);
    const risk = isNamed(node) && !node.riskKind ? undefined : merge ? `it ${mergeRisk(merge)}` : ownRisk;
    const isForced = dates && isRoot(node);
    const obstacle = isForced ? undefined : (whyBlocked(node, shared, planned) ?? risk);
    const guards = {
      ...(node.possibleDeletion && !isNamed(node) && { keepsRows: node.possibleDeletion }),
      ...(node.checksSteps && !isForced && !node.risk && { checksSteps: true }),
    };
    const replaced = replacers.flatMap((other) => asPlanned(planned, other).outputs).filter((key) => replacedBy(node).includes(key));
    // Otherwise each repair would run the other tasks again, since the spared ones keep the period stale.
    const isOnlyStale = only !== undefined && node.state === 'stale' && needed.length === 0 && !overwrite;
    const part = obstacle && obstacle === ownRisk ? harmlessPart(node, earlierRuns, { replaced, isOnlyStale }) : undefined;
    if (part) {
      planned.add(node, { why, ...guards }, needed, predecessorsOf(node, planned), part);
      spared.add(node);
      notes.push(`${nameOf(node)} runs without ${briefly(part.spared)}: ${risk}; ${forceAdvice(node)}`);
    } else if (obstacle === undefined) {
      planned.add(node, { why, ...guards }, needed, predecessorsOf(node, planned));
      warnings.push(...warningsOn(node, nodes));
      for (const caveat of [node.caveat, isForced && unknownStepsCaveat(node)])
        if (caveat && !node.risk && !warnings.includes(caveat)) warnings.push(caveat);
      if (dates && !isRoot(node)) notes.push(`${nameOf(node)} runs again, because ${why}`);
      for (const parameters of node.supersedes ?? [])
        notes.push(`${nameOf(node)} replaces the rows that it appended when ${ranWith(parameters)}`);
    } else if (overwrite) {
      const problem = `${overwrite}, and the later ${nameOf(node)} can't run again to restore that: ${obstacle}`;
      const lacked = lackedBy(node, shared, planned);
      const advice = lacked ? `. Repair that first: ${backfillCommand(lacked)} --only failed,missing` : '';
      if (!dates) throw new RepairError('InvalidRequest', problem + advice);
      warnings.push(problem);
    } else if (obstacle === risk) {
      spared.add(node);
      const advice = merge && !merge.hasRiskAfter ? mergeAdvice(merge) : forceAdvice(node);
      notes.push(`${nameOf(node)} is left out: ${risk}; ${advice}`);
    } else if (isAskedFor(node) || !shared.isReplaced(node)) notes.push(`${nameOf(node)} is left out: ${obstacle}`);
  }
  return { planned, notes, warnings };
}

/** Whether the plan gives a new result to a period that depends on `other` in this way. */
function renews(planned: PlannedRuns, other: PeriodNode, { waits, reads }: Dependency): boolean {
  const outputs = planned.partialOutputsOf(other);
  return planned.has(other) && (!outputs || waits || reads.some((key) => outputs.includes(key)));
}

/** The planned runs that may change the period's present reads. All of other jobs count, because the graph can lack what a pipeline reads or writes. */
function runsBefore(node: PeriodNode, needed: readonly PeriodNode[], planned: PlannedRuns): PeriodNode[] {
  if (!node.presentReads?.length) return [];
  const others = planned.nodes().filter((other) => other.job !== node.job || other.isPipeline);
  return [...new Set([...needed, ...others])].map((other) => asPlanned(planned, other));
}

/** The period with only the outputs that its planned run writes. */
function asPlanned(planned: PlannedRuns, node: PeriodNode): PeriodNode {
  const outputs = planned.partialOutputsOf(node);
  return outputs ? { ...node, outputs } : node;
}

/**
 * The tasks of a period with a risk that can run after `earlierRuns`, if they are worth a run. They must restore the `replaced` outputs, and with
 * `isOnlyStale` one of them must be stale.
 */
function harmlessPart(
  { job, tasks, presentReads = [], staleTasks = [] }: PeriodNode,
  earlierRuns: readonly PeriodNode[],
  { replaced, isOnlyStale }: { replaced: readonly string[]; isOnlyStale: boolean },
): Part | undefined {
  if (!tasks) return undefined;
  const changed = presentReads.filter((read) => plannedStateRisk({ job, presentReads: [read] }, earlierRuns)).map(({ task }) => task);
  const part = partWithout(tasks, [...tasks.atRisk, ...changed]);
  if (!part || !replaced.every((key) => part.outputs.includes(key))) return undefined;
  return !isOnlyStale || part.writers.some((task) => staleTasks.includes(task)) ? part : undefined;
}

/** The periods whose results it needs. Those that only change the same output before it, such as a balance, may fail or be missing. */
const neededBy = ({ job, upstream, ownInputs }: PeriodNode): PeriodNode[] =>
  [...upstream].flatMap(([other, { waits, reads }]) =>
    waits || other.job !== job || reads.some((key) => !ownInputs.includes(key)) ? other : [],
  );

function backfillCommand(first: PeriodNode, last: PeriodNode = first): string {
  // The options take a day or a time, but no month or hour.
  const at = ({ period, date }: PeriodNode): string => (period.length === 'yyyy-MM-dd'.length ? period : date);
  return `feitian job backfill ${shellWord(first.job)} --from ${at(first)} --to ${at(last)}`;
}

export const forceAdvice = (node: PeriodNode): string =>
  `${node.riskKind === 'keptRows' ? 'delete those rows unless they should stay, and then' : 'to run it all the same,'} use: ${backfillCommand(node)}`;

const unknownStepsCaveat = (node: PeriodNode): string | undefined =>
  node.checksSteps && hasData(node) && !node.outputs.every(isPath)
    ? `the present version of ${node.job} has never succeeded, so this plan can't tell whether it repeats rows or replaces history; a repair with --only checks that`
    : undefined;

const mergeRisk = ({ output }: LateMerge): string =>
  `merges into ${shownOutput(output)} after later periods have, so its rows replace their newer ones with the same key`;
const mergeAdvice = ({ node, last }: LateMerge): string => `to merge them all in order, use: ${backfillCommand(node, last)}`;
const mergeWarning = (merge: LateMerge): string =>
  `${nameOf(merge.node)} ${mergeRisk(merge)}${merge.hasRiskAfter ? '' : `; ${mergeAdvice(merge)}`}`;

const shownOutput = (key: string): string => key.replaceAll('\0', ' ');

const commonOutput = (a: PeriodNode, b: PeriodNode): string =>
  shownOutput(a.outputs.find((key) => replacedBy(b).includes(key)) ?? 'an output');

/** What the user should know about a period that runs. */
function warningsOn(node: PeriodNode, nodes: readonly PeriodNode[]): string[] {
  if (node.risk) return [`${nameOf(node)} runs as asked, although ${node.risk}`];
  const hasChanged = (key: string): boolean =>
    nodes.some((other) => other.job === node.job && other.date > node.date && hasData(other) && other.outputs.includes(key));
  return node.ownInputs
    .filter(hasChanged)
    .map((key) => `${nameOf(node)} changes ${shownOutput(key)} after later periods have, so out of order`);
}

/** Why a period must not run, although it is affected. */
function whyBlocked(node: PeriodNode, shared: SharedOutputs, planned: PlannedRuns): string | undefined {
  if (node.state === 'running') return 'it has a run that has not ended; repeat this command afterwards';
  // Jobs that wait for a period without data need a run of it all the same.
  if (shared.isReplaced(node)) return `a later period replaces its outputs${hasData(node) ? '' : `; ${forceAdvice(node)}`}`;
  for (const [other, { waits, reads }] of node.upstream) {
    // A cumulative run has the data of the earlier periods too.
    if (waits && shared.laterOwners(other, reads).some((owner) => !node.upstream.get(owner)?.waits && !owner.run?.isCumulative))
      return `a later period replaces what it reads of ${nameOf(other)}`;
  }
  const lacked = lackedBy(node, shared, planned);
  return lacked && `it needs ${nameOf(lacked)}, which ${lacked.state === 'failed' ? 'has failed' : 'is missing'}`;
}

/** A period that it needs, which has no result and gets none from this plan. */
function lackedBy(node: PeriodNode, shared: SharedOutputs, planned: PlannedRuns): PeriodNode | undefined {
  const [lacked] =
    [...node.upstream].find(([other, { waits }]) => {
      const isNeeded = waits || (node.state === 'missing' && !node.isChosen && other.job !== node.job && !shared.isReplaced(other));
      return isNeeded && !planned.has(other) && (other.state === 'failed' || other.state === 'missing');
    }) ?? [];
  return lacked;
}

function coveredBy(nodes: readonly PeriodNode[], roots: readonly PeriodNode[], downstream: boolean): Set<PeriodNode> {
  const dependants = new Map(nodes.map((node): [PeriodNode, PeriodNode[]] => [node, []]));
  for (const node of downstream ? nodes : []) for (const other of neededBy(node)) dependants.get(other)?.push(node);
  const covered = new Set(roots);
  for (const node of covered) for (const dependant of dependants.get(node)!) covered.add(dependant);
  return covered;
}

/** Nodes that don't depend on each other keep their order. Throws on a cycle. */
function sortTopologically(nodes: ReadonlySet<PeriodNode>, predecessorsOf: (node: PeriodNode) => PeriodNode[]): Set<PeriodNode> {
  const ordered = new Set<PeriodNode>();
  const path: PeriodNode[] = [];
  const visit = (node: PeriodNode): void => {
    if (ordered.has(node) || !nodes.has(node)) return;
    if (path.includes(node)) {
      const cycle = path.slice(path.indexOf(node)).map(nameOf).join(', ');
      throw new RepairError(
        'InvalidRequest',
        `these depend on each other, so they have no order: ${cycle}. A repair of one job, without --downstream, leaves out the periods that it would apply twice`,
      );
    }
    path.push(node);
    for (const other of predecessorsOf(node)) visit(other);
    ordered.add(path.pop()!);
  };
  for (const node of nodes) visit(node);
  return ordered;
}
