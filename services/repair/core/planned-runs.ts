/** Collects the runs of a plan. If each day reads all earlier ones, naming them all would not fit a payload, so implied dependencies are left out. */

import type { PlannedRun } from '../../fuxi/backfill-contract.ts';
import type { PeriodNode } from './plan-repair.ts';
import type { Part } from './spare-tasks.ts';

export class PlannedRuns {
  readonly runs: PlannedRun[] = [];
  readonly #positions = new Map<PeriodNode, number>();
  readonly #parts = new Map<PeriodNode, Part>();
  /** For each run, the positions of all runs that must have succeeded, and of all that must have ended. */
  readonly #awaited: { succeeded: Set<number>; ended: Set<number> }[] = [];

  has(node: PeriodNode): boolean {
    return this.#positions.has(node);
  }

  nodes(): PeriodNode[] {
    return [...this.#positions.keys()];
  }

  /** The keys of the outputs that the period's run writes, if only a part of its tasks runs. */
  partialOutputsOf(node: PeriodNode): string[] | undefined {
    return this.#parts.get(node)?.outputs;
  }

  /** @param needed must succeed first, if they run. @param earlier must end first */
  add(
    node: PeriodNode,
    fields: Pick<PlannedRun, 'why' | 'keepsRows' | 'checksSteps'>,
    needed: readonly PeriodNode[],
    earlier: readonly PeriodNode[],
    part?: Part,
  ): void {
    const positionsOf = (nodes: readonly PeriodNode[]): Set<number> => new Set(nodes.flatMap((each) => this.#positions.get(each) ?? []));
    const awaited = { succeeded: positionsOf(needed), ended: positionsOf(earlier) };
    const direct = (kind: keyof typeof awaited): number[] => {
      const implied = this.#awaited[Math.max(...awaited[kind])]?.[kind];
      return [...awaited[kind]].filter((position) => !implied?.has(position));
    };
    const behind = direct('ended').filter((position) => !awaited.succeeded.has(position));
    this.#positions.set(node, this.runs.length);
    if (part) this.#parts.set(node, part);
    this.runs.push({
      job: node.job,
      period: node.period,
      date: node.date,
      ...fields,
      ...(part && { without: part.without }),
      ...(node.supersedes && { supersedes: node.supersedes }),
      after: direct('succeeded'),
      ...(behind.length > 0 && { behind }),
    });
    this.#awaited.push(awaited);
  }
}
