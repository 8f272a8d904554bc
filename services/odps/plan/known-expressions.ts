/** Allowlist of the expressions, types and scan filters in DuckDB's plan, with all their fields. With any other, a query is not split into stages. */
import { CannotSplit } from './cannot-split.ts';
import { type Check, type Fields, ignored, listOf, object, oneOf, optional, scalar, union } from './plan-checks.ts';
import type { BoundCall, SqlType } from './plan-format.ts';
import { typeSql } from './type-sql.ts';

export const expression: Check = (value, field) => knownExpression(value, field);
export const scanFilter: Check = (value, field) => knownFilter(value, field);
const typeFields: Check = (value, field) => knownType(value, field);

const knownType = object({
  id: scalar,
  type_info: optional(
    object({
      type: ignored,
      alias: optional(scalar),
      extension_info: oneOf(null),
      collation: optional(scalar),
      width: optional(scalar),
      scale: optional(scalar),
      size: optional(scalar),
      values_count: ignored,
      values: optional(listOf(scalar)),
      child_type: optional(typeFields),
      child_types: optional(listOf(object({ first: scalar, second: typeFields }))),
    }),
  ),
});

/** A type that can be written in SQL. This rules out collations, under which equal values have different hashes. */
export const sqlType: Check = (value, field) => {
  typeSql(value as SqlType);
  typeFields(value, field);
};

export const constant = object({ type: sqlType, is_null: scalar, value: ignored });

export const orders = listOf(
  object({ type: oneOf('ASCENDING', 'DESCENDING'), null_order: oneOf('NULLS FIRST', 'NULLS LAST'), expression }),
);

/** Bind data: what DuckDB derived from constant arguments. The code that turns each call back into SQL checks which of these fields it may have. */
const bindData = object({
  // These follow from the types of the arguments.
  check_overflow: ignored,
  arguments: ignored,
  return_type: ignored,
  variable_return_type: ignored,

  separator: optional(scalar),
  quantiles: optional(listOf(constant)),
  order: ignored,
  desc: optional(oneOf(false)),
  lambda_expr: optional(expression),
  has_index: optional(scalar),
  has_initial: optional(scalar),
  bind_data: optional(object({ stype: ignored, aggr_expr: expression })),
});

/** Fields of scalar, aggregate and table functions. Non-aggregate window functions have none of them. */
export const FUNCTION_FIELDS: Fields = {
  name: optional(scalar),
  arguments: ignored,
  original_arguments: ignored,
  catalog_name: ignored,
  schema_name: ignored,
  has_serialize: optional(scalar),
};

const CALL_FIELDS: Fields = { ...FUNCTION_FIELDS, return_type: sqlType, children: listOf(expression), function_data: optional(bindData) };

const frameBound = oneOf(
  'UNBOUNDED_PRECEDING',
  'UNBOUNDED_FOLLOWING',
  ...['CURRENT_ROW', 'EXPR_PRECEDING', 'EXPR_FOLLOWING'].flatMap((bound) => ['ROWS', 'RANGE', 'GROUPS'].map((unit) => `${bound}_${unit}`)),
);

const expressionFields = union(
  'expression',
  'expression_class',
  {
    BOUND_REF: { return_type: sqlType, index: scalar },
    BOUND_CONSTANT: { value: constant },
    BOUND_COMPARISON: { left: expression, right: expression },
    BOUND_CONJUNCTION: { type: oneOf('CONJUNCTION_AND', 'CONJUNCTION_OR'), children: listOf(expression) },
    BOUND_BETWEEN: {
      type: oneOf('COMPARE_BETWEEN'),
      input: expression,
      lower: expression,
      upper: expression,
      lower_inclusive: scalar,
      upper_inclusive: scalar,
    },
    BOUND_CAST: { child: expression, return_type: sqlType, try_cast: scalar },
    BOUND_CASE: {
      return_type: sqlType,
      case_checks: listOf(object({ when_expr: expression, then_expr: expression })),
      else_expr: expression,
    },
    BOUND_OPERATOR: { return_type: sqlType, children: listOf(expression) },
    BOUND_UNNEST: { return_type: sqlType, child: expression },
    BOUND_FUNCTION: { ...CALL_FIELDS, is_operator: scalar },
    BOUND_AGGREGATE: {
      ...CALL_FIELDS,
      aggregate_type: oneOf('DISTINCT', 'NON_DISTINCT'),
      filter: optional(expression),
      order_bys: optional(object({ orders })),
    },
    BOUND_WINDOW: {
      ...CALL_FIELDS,
      partitions: listOf(expression),
      orders,
      filters: optional(expression),
      ignore_nulls: scalar,
      start: frameBound,
      end: frameBound,
      start_expr: optional(expression),
      end_expr: optional(expression),
      offset_expr: optional(expression),
      default_expr: optional(expression),
      exclude_clause: scalar,
      distinct: scalar,
      arg_orders: orders,
    },
  },
  { type: scalar, alias: ignored, query_location: ignored },
);

const knownExpression: Check = (value, field) => {
  expressionFields(value, field);
  const { name, children = [], original_arguments: writtenArguments = [], has_serialize: hasBindData } = value as Partial<BoundCall>;
  // Refuse a call whose argument DuckDB consumed during binding without recording it in the plan.
  if (writtenArguments.length > children.length && !hasBindData) throw new CannotSplit(`its plan lacks an argument of ${name}`);
};

const knownFilter = union('filter', 'filter_type', {
  CONSTANT_COMPARISON: { comparison_type: scalar, constant },
  IS_NULL: {},
  IS_NOT_NULL: {},
  CONJUNCTION_AND: { child_filters: listOf(scanFilter) },
  CONJUNCTION_OR: { child_filters: listOf(scanFilter) },
  IN_FILTER: { values: listOf(constant) },
  STRUCT_EXTRACT: { child_idx: ignored, child_name: scalar, child_filter: scanFilter },
  EXPRESSION_FILTER: { expr: expression },
  OPTIONAL_FILTER: { child_filter: ignored },
  DYNAMIC_FILTER: {},
});
