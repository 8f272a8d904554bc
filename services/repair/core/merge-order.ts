/**
 * For each key, a table keeps the row that was merged last. So the periods of a job merge in the order of their dates, and one that
 * runs again is harmless only if all later ones follow it.
 */
import { append } from '../../base/append.ts';
import { hasData } from './periods.ts';
import type { PeriodNode } from './plan-repair.ts';

/** A period that merges after a later one, which does not run again. */
export interface LateMerge {
  node: PeriodNode;
  output: string;
  /** The latest period that merges into that output. */
  last: PeriodNode;
  /** Another run would harm one of the later periods. */
  hasRiskAfter: boolean;
}

type Test = (node: PeriodNode) => boolean;

const keyOf = ({ job }: PeriodNode, output: string): string => `${job} ${output}`;

export class MergeOrder {
  readonly #writers = new Map<string, PeriodNode[]>();

  /** @param nodes the periods of each job in the order of their dates */
  constructor(nodes: readonly PeriodNode[]) {
    for (const node of nodes) for (const output of node.merged) append(this.#writers, keyOf(node, output), node);
  }

  /** For each table that the period merges into, the nearest earlier period that does too and passes the test. */
  previous(node: PeriodNode, counts: Test): PeriodNode[] {
    return node.merged.flatMap(
      (output) => this.#writers.get(keyOf(node, output))!.findLast((other) => other.date < node.date && counts(other)) ?? [],
    );
  }

  /** The late merges of each job and table, in the order of their dates. */
  lateMerges(runs: Test): LateMerge[][] {
    return [...this.#writers].map(([key, writers]) => {
      const output = writers[0]!.merged.find((each) => keyOf(writers[0]!, each) === key)!;
      const last = writers.findLast((node) => hasData(node) || runs(node))!;
      const riskDate = writers.findLast((node) => hasData(node) && node.risk)?.date ?? '';
      const keptAt = writers.findLastIndex((node) => hasData(node) && !runs(node));
      return writers
        .filter((node, i) => i < keptAt && runs(node))
        .map((node) => ({ node, output, last, hasRiskAfter: node.date < riskDate }));
    });
  }
}
