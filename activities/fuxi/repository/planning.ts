/** What the checks of one plan share. */

import { memoize } from '../../../services/base/memoize.ts';
import { isStepTable } from '../../../services/fuxi/core/job-master/pipelines.ts';
import { hasOtherWork, type ProbeOutcome } from '../../../services/fuxi/repository-contract.ts';
import type { JobHistory } from '../../../services/repair/core/job-history.ts';
import { readHistory } from '../repair/read-history.ts';
import type { JobRecords } from '../repair/read-records.ts';
import { readRecords } from '../repair/read-records.ts';
import type { RepositoryContext } from './context.ts';
import { groupOf, maySee } from './context.ts';
import type { JobNode } from './job-graph.ts';
import { compileSchedules, JobGraph } from './job-graph.ts';
import type { Comparison } from './match-schedules.ts';
import { findMirrors, nameCopies, type PlannedMirror } from './planned-mirrors.ts';

export interface Planning extends RepositoryContext, Comparison {
  /** The scheduled jobs after the apply, and the request's other documents. */
  graph: JobGraph;
  /** The schedules that the apply changes or removes, as they are now. */
  replaced: JobNode[];
  /** The mirrors of the jobs in `graph`, in its order, and those of `replaced`. */
  mirrors: PlannedMirror[];
  replacedMirrors: PlannedMirror[];
  /** The jobs with other work, and those after them. */
  affected: JobNode[];
  /** The jobs that have ever run. */
  known: { name: string; quotaGroup: string }[];
  /** The runs of a scheduled job with its new document. Undefined if it has none. */
  historyOf(name: string): Promise<JobHistory | undefined>;
  recordsOf(name: string): Promise<JobRecords | undefined>;
}

export async function beginPlanning(
  context: RepositoryContext,
  comparison: Comparison,
  sentNodes: JobNode[],
  outcomes: readonly ProbeOutcome[],
): Promise<Planning> {
  const [{ sources }, { changes, others }] = [context, comparison];
  const outside = [...others, ...(await sources.schedules.ofClients())].filter(
    ({ document }) => !sentNodes.some(({ name }) => name === document.name),
  );
  const graph = new JobGraph([...sentNodes, ...(await compileSchedules(context, outside))]);
  const { jobs: known } = await sources.shennong.jobNames({ datePrefix: '' });
  const historyOf = memoize(async (name: string) => {
    const change = changes.find(({ job }) => job === name);
    const document = change?.document ?? graph.named(name)!.document;
    const recorded = [change?.from, name].find((each) => known.some((job) => job.name === each && job.quotaGroup === groupOf(document)));
    if (recorded === undefined) return undefined;
    const [history, schedule] = [await readHistory(sources, recorded, { document }), change?.stored ?? change?.former[0]];
    return schedule ? { ...history, timeline: schedule.timelineWith(document) } : history;
  });
  const recordsOf = memoize((name: string) => historyOf(name).then((history) => history && readRecords(sources, history)));
  // Only lineage knows what a pipeline publishes.
  for (const node of graph.nodes.filter(({ job, name }) => job.pipeline && changes.some((each) => each.job === name && hasOtherWork(each))))
    node.outputs = [...((await recordsOf(node.name))?.byOutput.values() ?? [])]
      .map(({ output }) => output)
      .filter(({ location }) => !isStepTable(location));
  const replacedSchedules = changes
    .filter((each) => hasOtherWork(each) || each.kind === 'removed')
    .flatMap(({ stored, former }) => (stored ? [stored, ...former] : former));
  const replaced = await compileSchedules(context, replacedSchedules);
  const mirrors = await findMirrors(context, graph.nodes, outcomes);
  const replacedMirrors = await findMirrors(context, replaced, []);
  for (const mirror of [...mirrors.filter(({ isComplete }) => isComplete), ...replacedMirrors]) nameCopies(mirror);
  const complete = new JobGraph(graph.nodes);
  return {
    ...context,
    ...comparison,
    graph: complete,
    replaced,
    mirrors,
    replacedMirrors,
    affected: complete.withLater(changes.filter(hasOtherWork).map(({ job }) => job)),
    known,
    historyOf,
    recordsOf,
  };
}

export async function lastDateOf({ historyOf }: Planning, name: string): Promise<string | undefined> {
  return (await historyOf(name))?.runs
    .flatMap(({ outcome, date }) => (outcome === 'done' ? date : []))
    .sort()
    .at(-1);
}

export const describeJob = (context: RepositoryContext, { name, document }: JobNode): string =>
  maySee(context, document) ? `the job ${name}` : 'a job that you may not see';

/** Whether a document that could not be compiled may define this job or table. Its own problems come first. */
export const mayBeInBrokenJob = ({ sent, graph }: Planning, name: string): boolean =>
  sent.jobs.some(({ document }) => !graph.named(document.name)?.isSent && JSON.stringify(document).includes(JSON.stringify(name)));
