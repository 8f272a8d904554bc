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

/** @param readsOf what a task itself has read. @returns the origin of each output */
export function narrowOrigins(outputs: readonly Published[], readsOf: (task: string) => readonly ReadInput[]): Origin[] {
  const byLocation = new Map<string, Published[]>();
  for (const each of outputs) byLocation.set(each.output.location, [...(byLocation.get(each.output.location) ?? []), each]);
  const known = new Map<Published, Origin>();

  function originOf(published: Published): Origin {
    const { task, parents, tasks } = published;
    if (!parents) return published.origin;
    if (known.has(published)) return known.get(published)!;
    const own = readsOf(task).filter(({ source }) => !isTableSelection(source) || parents.includes(source.sqlTable));
    // Two relations may read each other's earlier rows.
    known.set(published, { inputs: own, madeFrom: [] });
    const written = parents.flatMap((name) => byLocation.get(name) ?? []).filter((each) => each !== published && tasks.has(each.task));
    const inputs = distinctReads([...own, ...written.flatMap((each) => originOf(each).inputs)]);
    known.set(published, { inputs, madeFrom: written.map(({ output }) => output) });
    return known.get(published)!;
  }

  return outputs.map(originOf);
}
