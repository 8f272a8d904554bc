/** The subset of DuckDB 1.5's optimised plan (`json_serialize_plan`) that the planner reads. `known-plan.ts` refuses anything else. */
export interface SqlType {
  id: string;
  type_info: {
    alias?: string;
    collation?: string;
    width?: number;
    scale?: number;
    size?: number;
    values?: string[];
    child_type?: SqlType;
    child_types?: { first: string; second: SqlType }[];
  } | null;
}

/** Numbers that JavaScript can't represent exactly are strings. */
export type Scalar = string | number | boolean;

export interface Constant {
  type: SqlType;
  is_null: boolean;
  value?: Scalar | { upper: Scalar; lower: Scalar } | { months: Scalar; days: Scalar; micros: Scalar } | { children: Constant[] };
}

export type Expression =
  | { expression_class: 'BOUND_REF'; index: number; return_type: SqlType }
  | { expression_class: 'BOUND_CONSTANT'; value: Constant }
  | { expression_class: 'BOUND_COMPARISON'; type: string; left: Expression; right: Expression }
  | { expression_class: 'BOUND_CONJUNCTION'; type: string; children: Expression[] }
  | {
      expression_class: 'BOUND_BETWEEN';
      input: Expression;
      lower: Expression;
      upper: Expression;
      lower_inclusive: boolean;
      upper_inclusive: boolean;
    }
  | { expression_class: 'BOUND_CAST'; child: Expression; return_type: SqlType; try_cast: boolean }
  | {
      expression_class: 'BOUND_CASE';
      case_checks: { when_expr: Expression; then_expr: Expression }[];
      else_expr: Expression;
      return_type: SqlType;
    }
  | { expression_class: 'BOUND_OPERATOR'; type: string; children: Expression[]; return_type: SqlType }
  | FunctionCall;

/** An `unnest` expression, which produces a row for each element of a list. */
export interface Unnest {
  child: Expression;
  return_type: SqlType;
}

export interface BoundCall {
  name: string;
  children: Expression[];
  return_type: SqlType;
  /** The argument types as written. Set if DuckDB moved constant arguments into its bind data (`function_data`). */
  original_arguments: SqlType[];
  /** The call has bind data (`function_data`). */
  has_serialize: boolean;
  function_data?: Record<string, unknown>;
}

export interface FunctionCall extends BoundCall {
  expression_class: 'BOUND_FUNCTION';
  is_operator: boolean;
  /** A user-defined function. Set by `parsePlan`, not by DuckDB. */
  isUserDefined?: true;
}

export interface Aggregate extends BoundCall {
  expression_class: 'BOUND_AGGREGATE';
  aggregate_type: 'DISTINCT' | 'NON_DISTINCT';
  filter: Expression | null;
  order_bys: { orders: Order[] } | null;
}

export interface Order {
  type: 'ASCENDING' | 'DESCENDING';
  null_order: 'NULLS FIRST' | 'NULLS LAST';
  expression: Expression;
}

export interface Window extends BoundCall {
  /** The window function, or `WINDOW_AGGREGATE`. Only aggregates have a `name`. */
  type: string;
  partitions: Expression[];
  orders: Order[];
  filters: Expression | null;
  ignore_nulls: boolean;
  start: string;
  end: string;
  start_expr: Expression | null;
  end_expr: Expression | null;
  offset_expr: Expression | null;
  default_expr: Expression | null;
  exclude_clause: string;
  distinct: boolean;
  arg_orders: Order[];
}

/** A predicate pushed down into a scan. */
export type ScanFilter =
  | { filter_type: 'CONSTANT_COMPARISON'; comparison_type: string; constant: Constant }
  | { filter_type: 'IS_NULL' | 'IS_NOT_NULL' | 'OPTIONAL_FILTER' | 'DYNAMIC_FILTER' }
  | { filter_type: 'CONJUNCTION_AND' | 'CONJUNCTION_OR'; child_filters: ScanFilter[] }
  | { filter_type: 'IN_FILTER'; values: Constant[] }
  | { filter_type: 'STRUCT_EXTRACT'; child_name: string; child_filter: ScanFilter }
  | { filter_type: 'EXPRESSION_FILTER'; expr: Expression };

export interface Scan {
  type: 'LOGICAL_GET';
  children: Operator[];
  /** The table function. */
  name: string;
  names: string[];
  returned_types: SqlType[];
  /** Indexes into `column_indexes`. Empty means all. */
  projection_ids: number[];
  /** A string index denotes a virtual column, such as the row number. */
  column_indexes: { index: number | string }[];
  table_filters: { filters: { key: number; value: ScanFilter }[] };
  function_data?: { files?: string[]; table?: string };
  parameters?: Constant[];
}

export interface JoinCondition {
  left: Expression;
  right: Expression;
  comparison: string;
}

export interface Join {
  type: 'LOGICAL_COMPARISON_JOIN' | 'LOGICAL_DELIM_JOIN' | 'LOGICAL_ASOF_JOIN' | 'LOGICAL_ANY_JOIN' | 'LOGICAL_CROSS_PRODUCT';
  children: Operator[];
  /** Absent only for a cross product. */
  join_type?: string;
  conditions?: JoinCondition[];
  /** The only condition of an `ANY_JOIN`, over the left columns followed by the right columns. */
  condition?: Expression;
  /** An extra condition on the match of an `ASOF_JOIN`, over the same columns. */
  predicate?: Expression | null;
  /** For a `MARK` join: one type for each leading condition that correlates the subquery. */
  mark_types?: SqlType[];
  /** For a `DELIM_JOIN`: the columns whose distinct values the `DELIM_GET` side reads. */
  duplicate_eliminated_columns?: Extract<Expression, { expression_class: 'BOUND_REF' }>[];
  delim_flipped?: boolean;
}

export interface Grouping {
  type: 'LOGICAL_AGGREGATE_AND_GROUP_BY';
  children: Operator[];
  groups: Expression[];
  expressions: Aggregate[];
  grouping_sets: number[][];
  grouping_functions: number[][];
}

export interface LimitValue {
  type: 'UNSET' | 'CONSTANT_VALUE' | 'CONSTANT_PERCENTAGE' | 'EXPRESSION_VALUE' | 'EXPRESSION_PERCENTAGE';
  constant_integer: number | string;
  constant_percentage: number;
}

export type Operator =
  | Scan
  | Join
  | Grouping
  | { type: 'LOGICAL_PROJECTION'; children: Operator[]; expressions: Expression[] }
  | { type: 'LOGICAL_FILTER'; children: Operator[]; expressions: Expression[] }
  | { type: 'LOGICAL_UNNEST'; children: Operator[]; expressions: Unnest[] }
  | { type: 'LOGICAL_WINDOW'; children: Operator[]; expressions: Window[] }
  | { type: 'LOGICAL_ORDER_BY'; children: Operator[]; orders: Order[] }
  | { type: 'LOGICAL_TOP_N'; children: Operator[]; orders: Order[]; limit: number | string; offset: number | string }
  | { type: 'LOGICAL_LIMIT'; children: Operator[]; limit_val: LimitValue; offset_val: LimitValue }
  | {
      type: 'LOGICAL_DISTINCT';
      children: Operator[];
      distinct_type: 'DISTINCT' | 'DISTINCT_ON';
      distinct_targets: Expression[];
      order_by: { orders: Order[] } | null;
    }
  | { type: 'LOGICAL_UNION' | 'LOGICAL_EXCEPT' | 'LOGICAL_INTERSECT'; children: Operator[]; column_count: number; setop_all: boolean }
  | { type: 'LOGICAL_MATERIALIZED_CTE'; children: Operator[]; table_index: number; column_count: number }
  | { type: 'LOGICAL_CTE_REF'; children: Operator[]; cte_index: number; chunk_types: SqlType[] }
  | { type: 'LOGICAL_DELIM_GET'; children: Operator[]; chunk_types: SqlType[] }
  | { type: 'LOGICAL_EXPRESSION_GET'; children: Operator[]; expr_types: SqlType[]; expressions: Expression[][] }
  | { type: 'LOGICAL_DUMMY_SCAN'; children: Operator[] }
  | { type: 'LOGICAL_EMPTY_RESULT'; children: Operator[]; return_types: SqlType[] };
