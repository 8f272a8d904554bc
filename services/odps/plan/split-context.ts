import type { Fragment } from './fragment.ts';
import type { NeededColumns } from './plan-columns.ts';
import type { Operator, Scan } from './plan-format.ts';
import type { Stages } from './stages.ts';

export interface ScannedTable {
  /** The table's name in the plan file that all stages read. */
  name: string;
  /** The table's name in the stages' SQL. */
  alias: string;
  /** DuckDB types by column name. */
  types: Readonly<Record<string, string>>;
  /** Estimated number of rows. */
  rows: number;
  /** Every instance reads the whole table. */
  isSmall: boolean;
}

/** State shared by all operators while one plan is split into stages. `needed`: each operator's used columns. `partitions`: instances per stage. */
export interface SplitContext {
  needed: NeededColumns;
  partitions: number;
  stages: Stages;
  tableOf(scan: Scan): ScannedTable | undefined;
  /** Notices about the parts that run in a single instance, and why. */
  notes: Set<string>;
  /** The `order by` whose result may be in parts. */
  sortedByRanges: Operator | undefined;
  /** The fragment of each CTE, by CTE index. */
  ctes: Map<number, Fragment>;
}
