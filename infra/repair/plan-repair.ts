/**
 * Decides which periods a repair runs, and in which order. The periods of all jobs are the nodes of one graph. The repair covers the chosen periods
 * of one job, the *roots*, and with `downstream` all that depends on them. Of these, a period runs if its state is asked for, or if one that it
 * depends on runs. So the same command continues a repair that has failed halfway.
 */
import { UsageError } from '../terminal/action.ts';
import type { Period, PeriodState } from './periods.ts';
import { SharedOutputs } from './shared-outputs.ts';

export interface PeriodNode extends Period {
  job: string;
  /** The period is among the days that the user has chosen. */
  isChosen: boolean;
  /** The keys of its outputs. */
  outputs: string[];
  /** A pipeline declares no outputs, so it may publish more than `outputs` lists. */
  isPipeline: boolean;
  upstream: Map<PeriodNode, Dependency>;
}

export interface Dependency {
  /** The job's `after` names that period. */
  waits: boolean;
  /** The keys of the outputs of that period that the job reads. */
  reads: string[];
}

export interface PlannedRun {
  job: string;
  period: string;
  date: string;
  why: string;
  /** The positions of earlier runs that must succeed first. */
  after: number[];
}

export interface RepairPlan {
  runs: PlannedRun[];
  /** Messages about periods that are affected, but do not run. */
  notes: string[];
}

export interface RepairChoice {
  job: string;
  /** @default all roots run */
  only?: readonly PeriodState[] | undefined;
  downstream?: boolean | undefined;
}

const nameOf = ({ job, period }: PeriodNode): string => `${job} ${period}`;

/** @param nodes the periods of each job in the order of their dates */
export function planRepair(nodes: readonly PeriodNode[], { job, only, downstream }: RepairChoice): RepairPlan {
  const isRoot = (node: PeriodNode): boolean => node.job === job && node.isChosen;
  const isAskedFor = (node: PeriodNode): boolean => (only ? only.includes(node.state) : isRoot(node));
  const covered = coveredBy(nodes, nodes.filter(isRoot), downstream ?? false);
  const shared = new SharedOutputs(nodes.filter((node) => hasData(node) || (covered.has(node) && node.isChosen && isAskedFor(node))));
  const overwriters = shared.overwritersAmong(nodes.filter((node) => covered.has(node)));
  const predecessorsOf = (node: PeriodNode): PeriodNode[] => [...new Set([...node.upstream.keys(), ...(overwriters.get(node) ?? [])])];

  const plan: RepairPlan = { runs: [], notes: [] };
  const positions = new Map<PeriodNode, number>();
  for (const node of sortTopologically(new Set([...covered, ...overwriters.keys()]), predecessorsOf)) {
    const earlier = predecessorsOf(node).filter((other) => positions.has(other));
    const upstream = earlier.find((other) => node.upstream.has(other));
    const overwriter = hasData(node) && overwriters.get(node)?.find((other) => positions.has(other));
    let why: string;
    if (covered.has(node) && isAskedFor(node)) why = [node.state, ...node.reasons.slice(0, 1)].join(': ');
    else if (overwriter) why = `${nameOf(overwriter)} replaces one of its outputs`;
    else if (downstream && upstream) why = `depends on ${nameOf(upstream)}`;
    else continue;
    const obstacle = whyBlocked(node, shared, positions);
    if (obstacle === undefined) {
      positions.set(node, plan.runs.length);
      plan.runs.push({ job: node.job, period: node.period, date: node.date, why, after: earlier.map((other) => positions.get(other)!) });
    } else if (overwriter)
      throw new UsageError(`${nameOf(overwriter)} would replace an output of ${nameOf(node)}, which can't run again: ${obstacle}`);
    else if (isAskedFor(node) || !shared.isReplaced(node)) plan.notes.push(`${nameOf(node)} is left out: ${obstacle}`);
  }
  return plan;
}

/** Why a period must not run, although it is affected. */
function whyBlocked(node: PeriodNode, shared: SharedOutputs, planned: ReadonlyMap<PeriodNode, number>): string | undefined {
  if (node.state === 'running') return 'it has a run that has not ended; repeat this command afterwards';
  if (shared.isReplaced(node)) return 'a later period replaces its outputs';
  for (const [other, { waits, reads }] of node.upstream) {
    if (waits && shared.laterOwners(other, reads).some((owner) => !node.upstream.get(owner)?.waits))
      return `a later period replaces what it reads of ${nameOf(other)}`;
    const isNeeded = waits || (node.state === 'missing' && !node.isChosen && other.job !== node.job && !shared.isReplaced(other));
    if (isNeeded && !planned.has(other) && !hasData(other))
      return `it needs ${nameOf(other)}, which ${other.state === 'failed' ? 'has failed' : 'is missing'}`;
  }
  return undefined;
}

const hasData = ({ state }: PeriodNode): boolean => state !== 'failed' && state !== 'missing';

function coveredBy(nodes: readonly PeriodNode[], roots: readonly PeriodNode[], downstream: boolean): Set<PeriodNode> {
  const dependants = new Map(nodes.map((node): [PeriodNode, PeriodNode[]] => [node, []]));
  for (const node of downstream ? nodes : []) for (const other of node.upstream.keys()) dependants.get(other)?.push(node);
  const covered = new Set(roots);
  for (const node of covered) for (const dependant of dependants.get(node)!) covered.add(dependant);
  return covered;
}

/** Nodes that don't depend on each other are ordered by period. Throws on a cycle. */
function sortTopologically(nodes: ReadonlySet<PeriodNode>, predecessorsOf: (node: PeriodNode) => PeriodNode[]): Set<PeriodNode> {
  const ordered = new Set<PeriodNode>();
  const path: PeriodNode[] = [];
  const visit = (node: PeriodNode): void => {
    if (ordered.has(node) || !nodes.has(node)) return;
    if (path.includes(node)) {
      const cycle = path.slice(path.indexOf(node)).map(nameOf).join(', ');
      throw new UsageError(`these depend on each other, so they have no order: ${cycle}. Repair one job at a time, without --downstream`);
    }
    path.push(node);
    for (const other of predecessorsOf(node)) visit(other);
    ordered.add(path.pop()!);
  };
  for (const node of [...nodes].sort((a, b) => a.period.localeCompare(b.period))) visit(node);
  return ordered;
}
