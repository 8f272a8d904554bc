/**
 * Allowlist of the operators in a plan that may be split, with all their fields. A stage's SQL is generated from the plan, so an unhandled field
 * would be silently dropped and change the result. Therefore each field is listed: it is handled, or must have its neutral value, or is `ignored`
 * because it doesn't affect the rows. With any other operator, join kind or field, the query runs as one task.
 */
import { CannotSplit } from './cannot-split.ts';
import { constant, expression, FUNCTION_FIELDS, orders, scanFilter, sqlType } from './known-expressions.ts';
import { type Check, empty, type Fields, ignored, listOf, object, oneOf, optional, scalar, union } from './plan-checks.ts';
import type { Operator } from './plan-format.ts';

export function assertKnownPlan(plan: unknown): asserts plan is Operator {
  operator(plan, 'plan');
}

const operator: Check = (value, field) => knownOperator(value, field);
const inputs = (count: number): Check => listOf(operator, count);
const expressions = listOf(expression);

/** DuckDB's value for an unset index. */
const NO_INDEX = '18446744073709551615';

const join = (...kinds: string[]): Fields => ({
  children: inputs(2),
  join_type(kind) {
    if (!kinds.includes(String(kind))) throw new CannotSplit(`it has the join ${kind}`);
  },
  mark_index: ignored,
  left_projection_map: empty,
  right_projection_map: empty,
});

const COMPARISON_FIELDS: Fields = {
  conditions: listOf(object({ left: expression, right: expression, comparison: scalar })),
  mark_types: listOf(sqlType),
  duplicate_eliminated_columns: listOf(
    union(
      'correlated value',
      'expression_class',
      { BOUND_REF: { index: scalar, return_type: sqlType } },
      { type: ignored, alias: ignored, query_location: ignored },
    ),
  ),
  delim_flipped: scalar,
  predicate: oneOf(null),
};

const COMPARISON_JOIN: Fields = {
  ...join('INNER', 'LEFT', 'RIGHT', 'FULL', 'SEMI', 'ANTI', 'RIGHT_SEMI', 'RIGHT_ANTI', 'MARK', 'SINGLE'),
  ...COMPARISON_FIELDS,
};

const SET_FIELDS: Fields = { table_index: ignored, column_count: scalar, setop_all: scalar, allow_out_of_order: ignored };

const limit = object({ type: scalar, constant_integer: scalar, constant_percentage: scalar, expression: optional(expression) });

const SCAN: Fields = {
  ...FUNCTION_FIELDS,
  children: listOf(operator),
  table_index: ignored,
  // A table may have columns of any type that the query doesn't use.
  returned_types: listOf(ignored),
  names: listOf(scalar),
  projection_ids: listOf(scalar),
  table_filters: object({ filters: listOf(object({ key: scalar, value: scanFilter })) }),
  // The scan's options. The planner has set them itself, for the stub file that stands in for the table.
  function_data: ignored,
  parameters: optional(listOf(constant)),
  named_parameters: optional(empty),
  input_table_types: ignored,
  input_table_names: ignored,
  projected_input: empty,
  column_indexes: listOf(
    // `child_indexes` are the struct fields in use. Stages read the whole struct.
    object({
      index: scalar,
      child_indexes: ignored,
      index_type: oneOf('FULL_READ'),
      type: ignored,
      field: oneOf(''),
      has_index: oneOf(true),
    }),
  ),
  extra_info: object({ file_filters: oneOf(''), total_files: ignored, filtered_files: ignored, sample_options: oneOf(null) }),
  ordinality_idx: oneOf(NO_INDEX),
  row_group_order_options: oneOf(null),
};

const knownOperator = union('operator', 'type', {
  LOGICAL_GET: SCAN,
  LOGICAL_DUMMY_SCAN: { children: empty, table_index: ignored },
  LOGICAL_EMPTY_RESULT: { children: empty, return_types: listOf(sqlType), bindings: ignored },
  LOGICAL_EXPRESSION_GET: {
    // With any other input, the values would be repeated for each of its rows.
    children: listOf(object({ type: oneOf('LOGICAL_DUMMY_SCAN'), children: empty, table_index: ignored }), 1),
    table_index: ignored,
    expr_types: listOf(sqlType),
    expressions: listOf(expressions),
  },
  LOGICAL_PROJECTION: { children: inputs(1), table_index: ignored, expressions },
  LOGICAL_FILTER: { children: inputs(1), expressions, projection_map: empty },
  LOGICAL_UNNEST: { children: inputs(1), unnest_index: ignored, expressions },
  LOGICAL_WINDOW: { children: inputs(1), window_index: ignored, expressions },
  LOGICAL_ORDER_BY: { children: inputs(1), orders, projections: empty },
  LOGICAL_TOP_N: { children: inputs(1), orders, limit: scalar, offset: scalar },
  LOGICAL_LIMIT: { children: inputs(1), limit_val: limit, offset_val: limit },
  LOGICAL_DISTINCT: {
    children: inputs(1),
    distinct_type: oneOf('DISTINCT', 'DISTINCT_ON'),
    distinct_targets: expressions,
    order_by: optional(object({ orders })),
  },
  LOGICAL_AGGREGATE_AND_GROUP_BY: {
    children: inputs(1),
    expressions,
    group_index: ignored,
    aggregate_index: ignored,
    groupings_index: ignored,
    groups: expressions,
    grouping_sets: listOf(listOf(scalar)),
    grouping_functions: listOf(listOf(scalar)),
    distinct_validity: ignored,
  },
  // DuckDB plans `union` as `union all` followed by `distinct`.
  LOGICAL_UNION: { ...SET_FIELDS, children: listOf(operator), setop_all: oneOf(true) },
  LOGICAL_EXCEPT: { ...SET_FIELDS, children: inputs(2) },
  LOGICAL_INTERSECT: { ...SET_FIELDS, children: inputs(2) },
  LOGICAL_CROSS_PRODUCT: { children: inputs(2) },
  LOGICAL_COMPARISON_JOIN: COMPARISON_JOIN,
  LOGICAL_DELIM_JOIN: COMPARISON_JOIN,
  LOGICAL_ASOF_JOIN: { ...join('INNER', 'LEFT', 'SEMI', 'ANTI'), ...COMPARISON_FIELDS, predicate: optional(expression) },
  LOGICAL_ANY_JOIN: { ...join('INNER', 'LEFT', 'RIGHT', 'FULL', 'SEMI', 'ANTI', 'SINGLE'), condition: expression },
  LOGICAL_DELIM_GET: { children: empty, table_index: ignored, chunk_types: listOf(sqlType) },
  LOGICAL_MATERIALIZED_CTE: { children: inputs(2), table_index: scalar, column_count: ignored, ctename: ignored, materialize: ignored },
  LOGICAL_CTE_REF: {
    children: empty,
    table_index: ignored,
    cte_index: scalar,
    chunk_types: listOf(ignored),
    bound_columns: ignored,
    is_recurring: oneOf(false),
  },
});
