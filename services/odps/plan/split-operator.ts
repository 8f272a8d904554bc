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
 * Recursively turns an operator of DuckDB's plan into a fragment: the SQL that one stage can run. Earlier stages are added to `context.stages`.
 * Inside a correlated subquery, `outer` returns the distinct values that the subquery takes from the outer rows.
 */
export function splitOperator(operator: Operator, context: SplitContext, outer?: () => Fragment): Fragment {
  const needed = context.needed.get(operator)!;
  const splitChild = (i: number): Fragment => splitOperator(operator.children[i]!, context, outer);
  switch (operator.type) {
    case 'LOGICAL_GET':
      return splitScan(operator, needed, context);
    case 'LOGICAL_DUMMY_SCAN':
    case 'LOGICAL_EMPTY_RESULT':
    case 'LOGICAL_EXPRESSION_GET':
      return splitValues(operator, needed);
    case 'LOGICAL_FILTER': {
      const input = operator.children[0]!;
      if (input.type !== 'LOGICAL_WINDOW') return splitRowByRow(operator, splitChild(0), needed);
      const rows = splitOperator(input.children[0]!, context, outer);
      return splitRowByRow(operator, splitWindow(input, rows, context.needed.get(input)!, context, operator.expressions), needed);
    }
    case 'LOGICAL_PROJECTION':
    case 'LOGICAL_UNNEST':
      return splitRowByRow(operator, splitChild(0), needed);
    case 'LOGICAL_ORDER_BY':
      return splitOrder(operator, splitChild(0), needed, context);
    case 'LOGICAL_TOP_N':
    case 'LOGICAL_LIMIT':
      return splitLimit(operator, splitChild(0), needed, context);
    case 'LOGICAL_DISTINCT':
      return splitDistinct(operator, splitChild(0), needed, context);
    case 'LOGICAL_WINDOW':
      return splitWindow(operator, splitChild(0), needed, context);
    case 'LOGICAL_AGGREGATE_AND_GROUP_BY':
      return splitGrouping(operator, splitChild(0), needed, context);
    case 'LOGICAL_UNION':
    case 'LOGICAL_EXCEPT':
    case 'LOGICAL_INTERSECT':
      return splitSet(
        operator,
        operator.children.map((_, i) => splitChild(i)),
        needed,
        context,
      );
    case 'LOGICAL_COMPARISON_JOIN':
    case 'LOGICAL_ANY_JOIN':
    case 'LOGICAL_ASOF_JOIN':
    case 'LOGICAL_CROSS_PRODUCT':
      return splitJoin(operator, splitChild(0), splitChild(1), needed, context);
    case 'LOGICAL_DELIM_JOIN':
      return splitCorrelated(operator, context, splitChild, (i, values) => splitOperator(operator.children[i]!, context, values));
    case 'LOGICAL_DELIM_GET':
      if (!outer) throw new CannotSplit('it has an unusual subquery');
      return outer();
    case 'LOGICAL_MATERIALIZED_CTE':
      context.ctes.set(operator.table_index, makeReusable(splitChild(0), context.stages));
      return splitChild(1);
    case 'LOGICAL_CTE_REF': {
      const cte = context.ctes.get(operator.cte_index);
      if (!cte) throw new CannotSplit('it has a recursive query');
      return cte;
    }
  }
}
