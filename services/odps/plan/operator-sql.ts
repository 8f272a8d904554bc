import { aggregateSql } from './aggregate-sql.ts';
import { CannotSplit } from './cannot-split.ts';
import { expressionSql, orderBySql, typeOf } from './expression-sql.ts';
import { comparesWholeRows, widthOf } from './plan-columns.ts';
import type { Expression, Grouping, LimitValue, Operator, SqlType, Unnest, Window } from './plan-format.ts';
import { column, columnsOf, keepColumns, type Rows, type SelectItem, selectFrom, selectRows } from './rows.ts';
import { typeSql } from './type-sql.ts';
import { windowSql } from './window-sql.ts';

/** Operators with one input. Their SQL is the same whether it runs over all rows or over one instance's share. */
export type UnaryOperator = Extract<
  Operator,
  {
    type:
      | 'LOGICAL_PROJECTION'
      | 'LOGICAL_FILTER'
      | 'LOGICAL_UNNEST'
      | 'LOGICAL_WINDOW'
      | 'LOGICAL_ORDER_BY'
      | 'LOGICAL_TOP_N'
      | 'LOGICAL_LIMIT'
      | 'LOGICAL_DISTINCT'
      | 'LOGICAL_AGGREGATE_AND_GROUP_BY';
  }
>;

const sqlOf = (expression: Expression): string => expressionSql(expression, column);
const selected = (expression: Expression): SelectItem => ({ sql: sqlOf(expression), type: typeOf(expression) });

/** Writes a unary operator of DuckDB's plan back as SQL over `input`. @param needed the result columns that are used */
export function operatorRows(operator: UnaryOperator, input: Rows, needed: ReadonlySet<number>): Rows {
  const select = (columns: Iterable<[number, SelectItem]>, rest?: string, distinct?: string): Rows =>
    selectFrom(input, new Map(columns), rest, distinct);
  const passedOn = columnsOf(input, 'r', needed);
  switch (operator.type) {
    case 'LOGICAL_PROJECTION':
      return select([...needed].map((i) => [i, selected(operator.expressions[i]!)]));
    case 'LOGICAL_FILTER':
      return select(passedOn, ` where ${operator.expressions.map(sqlOf).join(' and ') || 'true'}`);
    case 'LOGICAL_ORDER_BY':
      return select(passedOn, `${orderBySql(operator.orders, column)}`);
    case 'LOGICAL_TOP_N':
      return select(passedOn, `${orderBySql(operator.orders, column)} limit ${operator.limit} offset ${operator.offset}`);
    case 'LOGICAL_LIMIT':
      return select(passedOn, `${limitSql('limit', operator.limit_val)}${limitSql('offset', operator.offset_val)}`);
    case 'LOGICAL_DISTINCT': {
      const { distinct_targets: targets, order_by: order } = operator;
      if (comparesWholeRows(operator)) return keepColumns(select(columnsOf(input, 'r'), '', 'distinct '), needed);
      const sorted = orderBySql(order?.orders ?? [], column);
      return select(passedOn, `${sorted}`, `distinct on (${targets.map(sqlOf).join(', ')}) `);
    }
    case 'LOGICAL_UNNEST':
      return select(withAdded(operator, passedOn, operator.expressions.map(unnestSql)));
    case 'LOGICAL_WINDOW':
      return select(withAdded(operator, passedOn, operator.expressions.map(windowOf)));
    case 'LOGICAL_AGGREGATE_AND_GROUP_BY':
      return groupedRows(operator, input, needed);
  }
}

/** The input's columns, followed by those that the operator computes. */
function withAdded(
  { children, expressions }: { children: Operator[]; expressions: readonly { return_type: SqlType }[] },
  inputColumns: readonly [number, SelectItem][],
  added: readonly string[],
): Map<number, SelectItem> {
  const width = widthOf(children[0]!);
  return new Map([
    ...inputColumns,
    ...added.map((sql, i): [number, SelectItem] => [width + i, { sql, type: typeSql(expressions[i]!.return_type) }]),
  ]);
}

function limitSql(word: 'limit' | 'offset', { type, constant_integer: rows, constant_percentage: share }: LimitValue): string {
  if (type === 'UNSET') return '';
  if (type === 'CONSTANT_VALUE') return ` ${word} ${rows}`;
  if (type === 'CONSTANT_PERCENTAGE') return ` ${word} ${share}%`;
  throw new CannotSplit(`its ${word} is calculated`);
}

const windowOf = (window: Window): string => windowSql(window, column);
const unnestSql = ({ child }: Unnest): string => `unnest(${sqlOf(child)})`;

function groupedRows(
  { groups, expressions, grouping_sets: sets, grouping_functions: functions }: Grouping,
  input: Rows,
  needed: ReadonlySet<number>,
): Rows {
  const { rows, keys } = groupingKeys(input, groups.map(selected), sets);
  const aggregates = expressions.map((each, i): [number, SelectItem] => [
    groups.length + i,
    { sql: aggregateSql(each, column), type: typeSql(each.return_type) },
  ]);
  const columns = [...keys.entries(), ...aggregates, ...groupingColumns(functions, keys, groups.length + expressions.length)];
  return selectFrom(rows, new Map(columns.filter(([index]) => needed.has(index))), groupBySql(keys, sets));
}

/**
 * With several grouping sets, gives each key its own column. SQL would merge keys with the same text even across sets, and DuckDB's plan has such
 * keys where a join makes two columns equal.
 */
export function groupingKeys(
  input: Rows,
  keys: readonly SelectItem[],
  sets: readonly number[][],
): { rows: Rows; keys: readonly SelectItem[] } {
  if (sets.length <= 1) return { rows: input, keys };
  const first = Math.max(-1, ...input.types.keys()) + 1;
  const added = keys.map((key, i): [number, SelectItem] => [first + i, key]);
  return {
    rows: selectRows(new Map([...columnsOf(input, 'r'), ...added]), `from ${input.sql} r`),
    keys: added.map(([index, { type }]) => ({ sql: column(index), type })),
  };
}

/** Columns for calls of `grouping`, which identifies a row's grouping set. */
export const groupingColumns = (functions: number[][], keys: readonly SelectItem[], first: number): [number, SelectItem][] =>
  functions.map((indexes, i) => [first + i, { sql: `grouping(${indexes.map((index) => keys[index]!.sql).join(', ')})`, type: 'BIGINT' }]);

export function groupBySql(keys: readonly SelectItem[], sets: readonly number[][]): string {
  if (keys.length === 0 && sets.length <= 1) return ' group by ()';
  if (sets.length <= 1) return ` group by ${keys.map(({ sql }) => sql).join(', ')}`;
  return ` group by grouping sets (${sets.map((set) => `(${set.map((index) => keys[index]!.sql).join(', ')})`).join(', ')})`;
}
