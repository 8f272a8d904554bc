/** A relation that names its parents is made from these alone, and not from all that its task reads. */

import { isTableSelection } from '../../../services/fuxi/inputs-contract.ts';
import type { Output } from '../../../services/lineage/contract.ts';
import { distinctReads, type ReadInput } from '../../../services/lineage/publish-contract.ts';

export interface Origin {
  inputs: ReadInput[];
  madeFrom: Output[];
}

interface Published {
  task: string;
  output: Output;
  /** The tables and views that it is directly made from. */
  parents: readonly string[] | undefined;
  /** Its task and all before that. */
  tasks: ReadonlySet<string>;
  /** As its task has it. */
  origin: Origin;
}

/** The parents of an output. */
interface DirectOrigin {
  /** Those from outside the job. */
  reads: readonly ReadInput[];
  /** Those that the job publishes too. */
  written: Published[];
}

/** @param readsOf what a task itself has read. @returns the origin of each output */
export function narrowOrigins(outputs: readonly Published[], readsOf: (task: string) => readonly ReadInput[]): Origin[] {
  const byLocation = new Map<string, Published[]>();
  for (const each of outputs) byLocation.set(each.output.location, [...(byLocation.get(each.output.location) ?? []), each]);

  function findDirect(published: Published): DirectOrigin {
    const { task, parents, tasks, origin } = published;
    if (!parents) return { reads: origin.inputs, written: [] };
    const reads = readsOf(task).filter(({ source }) => !isTableSelection(source) || parents.includes(source.sqlTable));
    const written = parents.flatMap((name) => byLocation.get(name) ?? []).filter((each) => each !== published && tasks.has(each.task));
    return { reads, written };
  }
  const direct = new Map(outputs.map((each) => [each, findDirect(each)]));
  const directOf = (published: Published): DirectOrigin => direct.get(published)!;

  function originOf(published: Published): Origin {
    if (!published.parents) return published.origin;
    // Two relations may read each other's earlier rows, so the graph may have cycles.
    const ancestors = new Set([published]);
    for (const each of ancestors) for (const parent of directOf(each).written) ancestors.add(parent);
    const reads = new Set([...ancestors].flatMap((each) => directOf(each).reads));
    return { inputs: distinctReads([...reads]), madeFrom: directOf(published).written.map(({ output }) => output) };
  }

  return outputs.map(originOf);
}
