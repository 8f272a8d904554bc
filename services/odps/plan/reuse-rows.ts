import type { Fragment } from './fragment.ts';
import type { Stages } from './stages.ts';

/**
 * Prepares a fragment (a part of a query within one stage) for several readers. It is recomputed if that is cheap and deterministic, as for a quick
 * scan or replicated (`whole`) rows that every instance may compute (not `once`). Otherwise it is stored as a stage.
 */
export function makeReusable(rows: Fragment, stages: Stages): Fragment {
  const isQuick = rows.isQuickScan || (rows.spread.kind === 'whole' && !rows.spread.once);
  return isQuick ? asCte(rows, stages) : stages.materialize(rows);
}

/** Wraps the rows in a CTE, so that a stage that reads them several times computes them once. */
export function asCte(rows: Fragment, stages: Stages): Fragment {
  const name = stages.newCteName();
  return { ...rows, sql: name, ctes: new Map([...rows.ctes, [name, rows.sql]]) };
}
