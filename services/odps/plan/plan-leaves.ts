/** Counts the sources of the rows of DuckDB's optimised plan. */

import type { Operator } from './plan-format.ts';

/** By kind of leaf, or by the path of a scan. */
export type LeafCounts = Readonly<Record<string, number>>;

/**
 * Counts each leaf once for each path from the root, as if all CTEs were inlined. So a removed branch shows even if others still read its CTE. A leaf
 * without rows does not count.
 * @param ctes the leaves of each CTE in scope, by its index
 */
export function countLeaves(operator: Operator, ctes: ReadonlyMap<number, LeafCounts> = new Map()): LeafCounts {
  if (operator.type === 'LOGICAL_EMPTY_RESULT') return {};
  if (operator.type === 'LOGICAL_MATERIALIZED_CTE') {
    const [definition, query] = operator.children as [Operator, Operator];
    return countLeaves(query, new Map(ctes).set(operator.table_index, countLeaves(definition, ctes)));
  }
  // A recursive CTE reads itself, which counts as a leaf.
  const ofCte = operator.type === 'LOGICAL_CTE_REF' && ctes.get(operator.cte_index);
  if (ofCte) return ofCte;
  if (operator.children.length === 0) return { [nameOfLeaf(operator)]: 1 };
  const counts: Record<string, number> = {};
  for (const child of operator.children)
    for (const [leaf, count] of Object.entries(countLeaves(child, ctes))) counts[leaf] = (counts[leaf] ?? 0) + count;
  return counts;
}

const nameOfLeaf = (leaf: Operator): string => (leaf.type === 'LOGICAL_GET' && leaf.function_data?.files?.[0]) || leaf.type;
