import { aggregateName, constantArguments } from './aggregate-settings.ts';
import { type ColumnSql, expressionSql, orderBySql } from './expression-sql.ts';
import type { Aggregate, BoundCall, Expression, Order } from './plan-format.ts';

export function aggregateSql(aggregate: Aggregate, column: ColumnSql): string {
  const { filter, order_bys: order, aggregate_type: type } = aggregate;
  return aggregateCallSql(aggregate, column, { isDistinct: type === 'DISTINCT', orders: order?.orders ?? [], filter });
}

interface CallOptions {
  isDistinct: boolean;
  orders: readonly Order[];
  filter: Expression | null;
  ignoresNulls?: boolean;
}

/** Writes an aggregate call of DuckDB's plan back as SQL. Also used for window aggregates. `orders` matters to aggregates such as `list`. */
export function aggregateCallSql(called: BoundCall, column: ColumnSql, { isDistinct, orders, filter, ignoresNulls }: CallOptions): string {
  const values = [...called.children.map((child) => expressionSql(child, column)), ...constantArguments(called)].join(', ');
  const sorted = orderBySql(orders, column);
  const filtered = filter ? ` filter (where ${expressionSql(filter, column)})` : '';
  if (called.name === 'count_star') return `count(*)${filtered}`;
  return `${aggregateName(called)}(${isDistinct ? 'distinct ' : ''}${values}${sorted}${ignoresNulls ? ' ignore nulls' : ''})${filtered}`;
}
