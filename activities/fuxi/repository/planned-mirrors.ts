/** Collects what a plan knows of each mirror: its present copies, and the catalogue of its source if a probe has read it. */

import { memoize } from '../../../services/base/memoize.ts';
import { unpackCatalogue } from '../../../services/fuxi/client.ts';
import { seriesOf } from '../../../services/fuxi/core/document/row-changes.ts';
import { copiesOfCatalogue, copiesOfLastRun } from '../../../services/fuxi/core/plan/next-copies.ts';
import type { MirrorClaim } from '../../../services/fuxi/core/plan/shared-copies.ts';
import { isAmong, keyOf } from '../../../services/fuxi/core/record/dependency.ts';
import { allCopiesIn, type Copy, type MirrorSnapshot, type SchemaContents } from '../../../services/fuxi/mirror-contract.ts';
import { PROBE_TASK, type ProbeOutcome } from '../../../services/fuxi/repository-contract.ts';
import type { RepositoryContext } from './context.ts';
import type { JobNode } from './job-graph.ts';
import type { Comparison } from './match-schedules.ts';

export interface PlannedMirror extends MirrorClaim {
  node: JobNode;
  task: string;
  /** All tables of its schema. */
  contents: SchemaContents;
  /** The copies that its job has made. */
  own: Copy[];
  /** A mirror of the request has one of these two. */
  snapshot?: MirrorSnapshot;
  whyUnread?: string;
}

const NOT_ANSWERED = 'the check of its source gave no answer';

export async function findMirrors(
  context: RepositoryContext,
  nodes: readonly JobNode[],
  outcomes: readonly ProbeOutcome[],
): Promise<PlannedMirror[]> {
  const readSchema = memoize((schema: string) => context.services.sqlTables.mirrors.readSchema(schema));
  const mirrors: PlannedMirror[] = [];
  for (const node of nodes)
    for (const { name: task, program } of Object.values(node.job.tasks)) {
      if (program.kind !== 'mirror') continue;
      const contents = await readSchema(program.schema);
      const own = contents.copies.filter(({ state }) => state.job === seriesOf(node.job));
      const outcome = outcomes.find((each) => each.job === node.name && each.task === task);
      const answer = node.isSent ? await readAnswer(context, outcome) : {};
      const next = answer.snapshot ? copiesOfCatalogue(program, answer.snapshot.tables, contents.copies) : copiesOfLastRun(program, own);
      mirrors.push({ node, task, program, group: node.job.quotaGroup, contents, own, next, isComplete: !!answer.snapshot, ...answer });
    }
  return mirrors;
}

/** The catalogues of all probes would not fit one payload with the request, so each is read from its own job's result. */
async function readAnswer(
  { applied }: RepositoryContext,
  { workflowId, whyUnread = NOT_ANSWERED }: Partial<ProbeOutcome> = {},
): Promise<Pick<PlannedMirror, 'snapshot' | 'whyUnread'>> {
  if (!workflowId) return { whyUnread };
  const { probes } = await applied.resultOf(workflowId);
  const { catalogue, notes = [] } = probes?.[PROBE_TASK] ?? {};
  return catalogue ? { snapshot: unpackCatalogue(catalogue) } : { whyUnread: notes[0] ?? NOT_ANSWERED };
}

/** Makes the mirror's next copies the outputs of its job, in place of the one that stands for the whole schema. */
export function nameCopies({ node, program, next }: PlannedMirror): void {
  const others = node.outputs.filter(({ location }) => location !== allCopiesIn(program.schema));
  node.outputs = [...others, ...next.map(({ name }) => ({ location: name }))];
}

/** Whether the request brings the mirror, or changes its task. */
export function isEdited({ changes }: Comparison, { node, task }: PlannedMirror): boolean {
  const change = changes.find(({ job }) => job === node.name);
  if (!change) return node.isSent;
  return (
    change.kind === 'new' || change.edits.some(isAmong([keyOf('task', task), keyOf('field', 'parameters'), keyOf('field', 'quotaGroup')]))
  );
}
