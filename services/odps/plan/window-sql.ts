import { aggregateCallSql } from './aggregate-sql.ts';
import { CannotSplit } from './cannot-split.ts';
import { type ColumnSql, expressionSql, orderBySql } from './expression-sql.ts';
import type { Expression, Order, Window } from './plan-format.ts';
import { rangeOffset } from './range-offset.ts';

const FUNCTIONS: Readonly<Record<string, string>> = {
  WINDOW_RANK: 'rank',
  WINDOW_RANK_DENSE: 'dense_rank',
  WINDOW_NTILE: 'ntile',
  WINDOW_PERCENT_RANK: 'percent_rank',
  WINDOW_CUME_DIST: 'cume_dist',
  WINDOW_ROW_NUMBER: 'row_number',
  WINDOW_FIRST_VALUE: 'first_value',
  WINDOW_LAST_VALUE: 'last_value',
  WINDOW_NTH_VALUE: 'nth_value',
  WINDOW_LEAD: 'lead',
  WINDOW_LAG: 'lag',
  WINDOW_FILL: 'fill',
};

const EXCLUSIONS: Readonly<Record<string, string>> = {
  NO_OTHER: '',
  CURRENT_ROW: ' exclude current row',
  GROUP: ' exclude group',
  TIES: ' exclude ties',
};

/** Writes a window function of DuckDB's plan back as SQL for a stage. Throws CannotSplit for one that is not supported there. */
export function windowSql(window: Window, column: ColumnSql): string {
  const partitions = window.partitions.map((part) => expressionSql(part, column));
  const over = [
    partitions.length > 0 ? `partition by ${partitions.join(', ')}` : '',
    orderBySql(window.orders, column).trimStart(),
    frameSql(window, column),
  ];
  return `${callSql(window, column)} over (${over.filter(Boolean).join(' ')})`;
}

function callSql(window: Window, column: ColumnSql): string {
  const {
    type,
    children,
    offset_expr: offset,
    default_expr: defaultValue,
    ignore_nulls: ignoresNulls,
    filters: filter,
    arg_orders: orders,
  } = window;
  if (type === 'WINDOW_AGGREGATE') return aggregateCallSql(window, column, { isDistinct: window.distinct, orders, filter, ignoresNulls });
  const name = FUNCTIONS[type];
  if (name === undefined || window.distinct || filter) throw new CannotSplit(`it has the window function ${type}`);
  const values = [...children, offset, defaultValue].flatMap((part) => (part ? [expressionSql(part, column)] : []));
  const sorted = orderBySql(orders, column);
  return `${name}(${values.join(', ')}${sorted}${ignoresNulls ? ' ignore nulls' : ''})`;
}

function frameSql({ start, end, start_expr: from, end_expr: to, exclude_clause: excluded, orders }: Window, column: ColumnSql): string {
  const exclusion = EXCLUSIONS[excluded];
  if (exclusion === undefined) throw new CannotSplit(`it has a window that excludes ${excluded}`);
  // Omit the default frame, since some functions accept no explicit one.
  if (start === 'UNBOUNDED_PRECEDING' && end === 'CURRENT_ROW_RANGE' && exclusion === '') return '';
  const [unit = 'rows'] = [start, end].flatMap((bound) => /(ROWS|RANGE|GROUPS)$/.exec(bound)?.[0].toLowerCase() ?? []);
  return `${unit} between ${boundSql(start, from, orders, column)} and ${boundSql(end, to, orders, column)}${exclusion}`;
}

function boundSql(bound: string, value: Expression | null, orders: readonly Order[], column: ColumnSql): string {
  if (bound.startsWith('UNBOUNDED_')) return bound.replace('_', ' ').toLowerCase();
  if (bound.startsWith('CURRENT_ROW_')) return 'current row';
  if (!value) throw new CannotSplit(`it has a window with the bound ${bound}`);
  const direction = bound.startsWith('EXPR_PRECEDING_') ? 'preceding' : 'following';
  const offset = bound.endsWith('_RANGE') ? rangeOffset(value, direction, orders) : value;
  return offset ? `${expressionSql(offset, column)} ${direction}` : 'current row';
}
