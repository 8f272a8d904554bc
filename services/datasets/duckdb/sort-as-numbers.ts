/**
 * A column of inconsistently formatted numbers, such as 1.1 and 1.10, is text, but 9 must still sort before 10.5. So `order by`, `min` and `max` on
 * such a column are rewritten to compare numerically.
 */

import type { DuckDBConnection } from '@duckdb/node-api';
import { editExactly } from '../core/duckdb-json.ts';
import { type Fields, hasNumbersInText, type NamedTable, numericTextResolver } from './numbers-in-text.ts';
import { deserializeSql, serializeSql } from './syntax-tree.ts';

type ColumnResolver = ReturnType<typeof numericTextResolver>;

/** @returns the query with these casts added, or unchanged if it needs none. `also` is the numeric type of such a column */
export async function rewriteNumericSorts(connection: DuckDBConnection, sql: string, tables: readonly NamedTable[]): Promise<string> {
  if (!tables.some(({ columns }) => columns.some(hasNumbersInText)) || !/\b(order|max|min)\b/i.test(sql)) return sql;
  const written = await serializeSql(connection, sql);
  const changed = editExactly(written, (tree) => withCasts(tree, numericTextResolver(tree, tables)));
  if (changed === editExactly(written, (tree) => tree)) return sql;
  try {
    const query = await deserializeSql(connection, changed);
    (await connection.prepare(query)).destroySync();
    return query;
  } catch {
    return sql; // the rewritten query is invalid: the sort key only shared its name with such a column
  }
}

/** @param selected the select list of the enclosing query, to which `order by 2` refers */
function withCasts(value: unknown, resolve: ColumnResolver, selected: readonly Fields[] = []): unknown {
  if (Array.isArray(value)) return value.map((item) => withCasts(item, resolve, selected));
  if (typeof value !== 'object' || value === null) return value;
  // Inside an expression, as in `rank() over (order by 1)`, a number is a constant and not an ordinal.
  if ('class' in value) selected = [];
  if ((value as Fields).type === 'SELECT_NODE') selected = (value as { select_list: Fields[] }).select_list;
  const node = Object.fromEntries(Object.entries(value).map(([key, field]) => [key, withCasts(field, resolve, selected)]));
  if (Array.isArray(node.orders)) return { ...node, orders: node.orders.flatMap((order) => sortKeys(order as Fields, resolve, selected)) };
  return node.class === 'FUNCTION' ? rewriteMinMax(node, resolve) : node;
}

/** The original stays as a second sort key, because a non-numeric computed column can have the same name. */
function sortKeys(order: Fields, resolve: ColumnResolver, selected: readonly Fields[]): Fields[] {
  const byValue = withCast(order, resolve, selected);
  return byValue === order ? [order] : [byValue, order];
}

/** Rewrites `max(p)` to `arg_max(p, try_cast(p as double))`, which keeps the formatting. Falls back to `max(p)` if no value is numeric. */
function rewriteMinMax(call: Fields, resolve: ColumnResolver): Fields {
  const [column, ...others] = call.children as Fields[];
  const name = String(call.function_name);
  if ((name !== 'max' && name !== 'min') || !column || others.length > 0) return call;
  const { expression } = withCast({ expression: column }, resolve);
  if (expression === column) return call;
  return {
    class: 'OPERATOR',
    type: 'OPERATOR_COALESCE',
    children: [
      { ...call, alias: '', function_name: `arg_${name}`, children: [column, expression] },
      { ...call, alias: '' },
    ],
    alias: call.alias || `${name}(${(column.column_names as string[]).at(-1)})`,
  };
}

function withCast(order: Fields, resolve: ColumnResolver, selected: readonly Fields[] = []): Fields {
  const written = order.expression as Fields;
  const ordinal = written.class === 'CONSTANT' ? Number((written.value as Fields).value) : 0;
  const column = selected[ordinal - 1] ? { ...selected[ordinal - 1]!, alias: '' } : written;
  const names = column.class === 'COLUMN_REF' ? ((column as Fields).column_names as string[]) : [];
  const also = resolve(names)?.also;
  if (also === undefined) return order;
  const cast_type = { id: also.replace(/^DECIMAL.*/, 'DOUBLE'), type_info: null };
  return { ...order, expression: { class: 'CAST', type: 'OPERATOR_CAST', child: column, cast_type, try_cast: true } };
}
