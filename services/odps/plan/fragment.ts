import type { QueryStage, StageRead } from '../../fuxi/query-contract.ts';
import type { Rows } from './rows.ts';

/** A part of a distributed query that runs within one stage, as SQL. It grows by each operator that needs no rows from other instances. */
export interface Fragment extends Rows {
  spread: Spread;
  /** Estimated row count, across all instances. */
  size: number;
  reads: Readonly<Record<string, StageRead>>;
  /** CTEs that the SQL references, in dependency order. */
  ctes: ReadonlyMap<string, string>;
  /** The fragment only scans a table, so rerunning it is cheaper than storing its rows. */
  isQuickScan?: boolean;
  /** The upstream stage that sends exactly these rows, if no operator has been applied since. */
  sentBy?: StageDraft;
  /** As in `QueryStage`. Operators drop both, unless they are known to keep them. */
  divisible?: readonly string[];
  unaggregated?: QueryStage['unaggregated'];
}

/** A stage that lacks only its final name and its output partitioning. */
export interface StageDraft extends Pick<Fragment, 'reads' | 'ctes' | 'types' | 'spread' | 'size' | 'divisible' | 'unaggregated'> {
  name: string;
  /** The stage's query, without its CTEs. `sends` says how its output is partitioned. */
  select: string;
  sends?: QueryStage['sends'];
}

/** The distribution of a fragment's rows across the instances of its stage. */
export type Spread =
  /**
   * Replicated: every instance has all rows. With `once`, only one instance may run the fragment, because it is non-deterministic (`limit` without an
   * order) or too expensive to repeat.
   */
  | { kind: 'whole'; once?: true }
  /** Partitioned: each row is in exactly one instance, and rows with equal `keys` share one. A key is a set of columns known to be equal. */
  | { kind: 'parts'; keys?: readonly ReadonlySet<number>[] };

export const SINGLE_INSTANCE: Spread = { kind: 'whole', once: true };

/** Builds a fragment from others in the same stage. `size` defaults to that of the largest input. */
export const combineFragments = (inputs: readonly Fragment[], rows: Rows, spread: Spread, size?: number): Fragment => ({
  ...rows,
  spread,
  size: size ?? Math.max(...inputs.map((input) => input.size)),
  reads: Object.assign({}, ...inputs.map(({ reads }) => reads)),
  ctes: new Map(inputs.flatMap(({ ctes: named }) => [...named])),
});
