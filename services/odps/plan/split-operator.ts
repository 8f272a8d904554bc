import { CannotSplit } from './cannot-split.ts';
import type { Fragment } from './fragment.ts';
import type { Operator } from './plan-format.ts';
import { makeReusable } from './reuse-rows.ts';
import type { SplitContext } from './split-context.ts';
import { splitCorrelated } from './split-correlated.ts';
import { splitGrouping } from './split-grouping.ts';
import { splitJoin } from './split-join.ts';
import { splitSet } from './split-set.ts';
import { splitScan, splitValues } from './split-source.ts';
import { splitDistinct, splitLimit, splitOrder, splitRowByRow, splitWindow } from './split-unary.ts';

/**
 * Recursively turns an operator of DuckDB's plan into a fragment: the SQL that one stage can run. Earlier stages collect in `context.stages`.
 * @param outer the distinct correlated values, inside a correlated subquery
 */
export function splitOperator(operator: Operator, splitting: SplitContext, outer?: () => Fragment): Fragment {
  const needed = splitting.needed.get(operator)!;
  const below = (i: number): Fragment => splitOperator(operator.children[i]!, splitting, outer);
  switch (operator.type) {
    case 'LOGICAL_GET':
      return splitScan(operator, needed, splitting);
    case 'LOGICAL_DUMMY_SCAN':
    case 'LOGICAL_EMPTY_RESULT':
    case 'LOGICAL_EXPRESSION_GET':
      return splitValues(operator, needed);
    case 'LOGICAL_FILTER': {
      const input = operator.children[0]!;
      if (input.type !== 'LOGICAL_WINDOW') return splitRowByRow(operator, below(0), needed);
      const rows = splitOperator(input.children[0]!, splitting, outer);
      return splitRowByRow(operator, splitWindow(input, rows, splitting.needed.get(input)!, splitting, operator.expressions), needed);
    }
    case 'LOGICAL_PROJECTION':
    case 'LOGICAL_UNNEST':
      return splitRowByRow(operator, below(0), needed);
    case 'LOGICAL_ORDER_BY':
      return splitOrder(operator, below(0), needed, splitting);
    case 'LOGICAL_TOP_N':
    case 'LOGICAL_LIMIT':
      return splitLimit(operator, below(0), needed, splitting);
    case 'LOGICAL_DISTINCT':
      return splitDistinct(operator, below(0), needed, splitting);
    case 'LOGICAL_WINDOW':
      return splitWindow(operator, below(0), needed, splitting);
    case 'LOGICAL_AGGREGATE_AND_GROUP_BY':
      return splitGrouping(operator, below(0), needed, splitting);
    case 'LOGICAL_UNION':
    case 'LOGICAL_EXCEPT':
    case 'LOGICAL_INTERSECT':
      return splitSet(
        operator,
        operator.children.map((_, i) => below(i)),
        needed,
        splitting,
      );
    case 'LOGICAL_COMPARISON_JOIN':
    case 'LOGICAL_ANY_JOIN':
    case 'LOGICAL_ASOF_JOIN':
    case 'LOGICAL_CROSS_PRODUCT':
      return splitJoin(operator, below(0), below(1), needed, splitting);
    case 'LOGICAL_DELIM_JOIN':
      return splitCorrelated(operator, splitting, below, (i, values) => splitOperator(operator.children[i]!, splitting, values));
    case 'LOGICAL_DELIM_GET':
      if (!outer) throw new CannotSplit('it has an unusual subquery');
      return outer();
    case 'LOGICAL_MATERIALIZED_CTE':
      splitting.ctes.set(operator.table_index, makeReusable(below(0), splitting.stages));
      return below(1);
    case 'LOGICAL_CTE_REF': {
      const cte = splitting.ctes.get(operator.cte_index);
      if (!cte) throw new CannotSplit('it has a recursive query');
      return cte;
    }
  }
}
