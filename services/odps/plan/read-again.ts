import type { Fragment } from './fragment.ts';
import type { Stages } from './stages.ts';

/** Prepares rows for several readers: recomputed if that is cheap and deterministic, and stored as a stage otherwise. */
export function readAgain(rows: Fragment, stages: Stages): Fragment {
  const isQuick = rows.isQuickScan || (rows.spread.kind === 'whole' && !rows.spread.once);
  return isQuick ? named(rows, stages) : stages.keep(rows);
}

/** Wraps the rows in a CTE, so that a stage that reads them several times computes them once. */
export function named(rows: Fragment, stages: Stages): Fragment {
  const name = stages.newName();
  return { ...rows, sql: name, named: new Map([...rows.named, [name, rows.sql]]) };
}
