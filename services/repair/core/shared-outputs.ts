/** Several periods of a job can replace the same output, such as `/reports/latest`. It must end with the data of the latest one, its *owner*. An output that each run also reads, such as a balance, or merges into, has none. */
import { append } from '../../base/append.ts';
import type { PeriodNode } from './plan-repair.ts';

const keyOf = ({ job }: PeriodNode, output: string): string => `${job} ${output}`;

export const replacedBy = ({ outputs, ownInputs, merged }: PeriodNode): string[] =>
  outputs.filter((output) => !ownInputs.includes(output) && !merged.includes(output));

export class SharedOutputs {
  readonly #owners = new Map<string, PeriodNode>();

  /** @param publishers the periods that have published or will, in the order of their dates */
  constructor(publishers: readonly PeriodNode[]) {
    for (const node of publishers) for (const output of replacedBy(node)) this.#owners.set(keyOf(node, output), node);
  }

  /** For each of these outputs that a later period owns, that period. */
  laterOwners(node: PeriodNode, outputs: readonly string[]): PeriodNode[] {
    return outputs.flatMap((output) => this.#owners.get(keyOf(node, output)) ?? []).filter(({ date }) => date > node.date);
  }

  /** Whether a run of this period would only replace newer data. */
  isReplaced(node: PeriodNode): boolean {
    const { isPipeline, outputs } = node;
    return !isPipeline && outputs.length > 0 && this.laterOwners(node, outputs).length === outputs.length;
  }

  /** Maps each owner, and each later period, to the earlier periods that write the same output. `nodes` must be ordered by date. */
  overwritersAmong(nodes: readonly PeriodNode[]): Map<PeriodNode, PeriodNode[]> {
    const writers = new Map<string, PeriodNode[]>();
    for (const node of nodes) for (const output of replacedBy(node)) append(writers, keyOf(node, output), node);
    const overwriters = new Map<PeriodNode, PeriodNode[]>();
    for (const [key, periods] of writers) {
      const owner = this.#owners.get(key);
      const all = owner ? [...new Set([...periods, owner])] : periods;
      for (const later of all.filter(({ date }) => date >= (owner?.date ?? '')))
        for (const earlier of all) if (earlier.date < later.date) append(overwriters, later, earlier);
    }
    return overwriters;
  }
}
