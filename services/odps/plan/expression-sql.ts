import { quotedName } from '../../datasets/client.ts';
import { CannotSplit } from './cannot-split.ts';
import { constantSql } from './constant-sql.ts';
import { COMPARISONS, FUNCTIONS, OPERATORS } from './known-functions.ts';
import { listCallSql } from './list-calls.ts';
import type { Expression, FunctionCall, Order, SqlType } from './plan-format.ts';
import { fieldsOf, typeSql } from './type-sql.ts';

/** Returns the SQL for a column, given its index in the operator's input. */
export type ColumnSql = (index: number) => string;

/** Writes an expression of DuckDB's plan back as SQL for a stage. Throws CannotSplit for one that is not known to be safe there. */
export function expressionSql(expression: Expression, column: ColumnSql): string {
  const sql = (part: Expression): string => expressionSql(part, column);
  switch (expression.expression_class) {
    case 'BOUND_REF':
      return column(expression.index);
    case 'BOUND_CONSTANT':
      return constantSql(expression.value);
    case 'BOUND_COMPARISON':
      return `(${sql(expression.left)} ${comparisonOperator(expression.type)} ${sql(expression.right)})`;
    case 'BOUND_CONJUNCTION':
      return `(${expression.children.map(sql).join(expression.type === 'CONJUNCTION_OR' ? ' or ' : ' and ')})`;
    case 'BOUND_BETWEEN': {
      const { input, lower, upper, lower_inclusive: withLower, upper_inclusive: withUpper } = expression;
      return `(${sql(input)} ${withLower ? '>=' : '>'} ${sql(lower)} and ${sql(input)} ${withUpper ? '<=' : '<'} ${sql(upper)})`;
    }
    case 'BOUND_CAST':
      return `${expression.try_cast ? 'try_cast' : 'cast'}(${sql(expression.child)} as ${typeSql(expression.return_type)})`;
    case 'BOUND_CASE': {
      const cases = expression.case_checks.map(({ when_expr: when, then_expr: then }) => `when ${sql(when)} then ${sql(then)}`);
      return `case ${cases.join(' ')} else ${sql(expression.else_expr)} end`;
    }
    case 'BOUND_OPERATOR':
      return operatorSql(expression.type, expression.children.map(sql));
    case 'BOUND_FUNCTION':
      return functionSql(expression, expression.children.map(sql));
    default:
      throw new CannotSplit(`it has the expression ${(expression as Expression).expression_class}`);
  }
}

export function comparisonOperator(type: string): string {
  const known = COMPARISONS[type];
  if (known === undefined) throw new CannotSplit(`it has the comparison ${type}`);
  return known;
}

function operatorSql(type: string, values: string[]): string {
  const [first, ...others] = values;
  switch (type) {
    case 'OPERATOR_NOT':
      return `(not ${first})`;
    case 'OPERATOR_IS_NULL':
      return `(${first} is null)`;
    case 'OPERATOR_IS_NOT_NULL':
      return `(${first} is not null)`;
    case 'COMPARE_IN':
      return `(${first} in (${others.join(', ')}))`;
    case 'COMPARE_NOT_IN':
      return `(${first} not in (${others.join(', ')}))`;
    case 'OPERATOR_COALESCE':
      return `coalesce(${values.join(', ')})`;
    case 'OPERATOR_TRY':
      return `try(${first})`;
    default:
      throw new CannotSplit(`it has the expression ${type}`);
  }
}

/** On decimals these operators have bind data (state that DuckDB derived while binding), but it follows from the argument types. */
const ARITHMETIC = new Set(['+', '-', '*']);

function functionSql(call: FunctionCall, values: string[]): string {
  const { name, is_operator: isOperator, has_serialize: hasBindData, return_type: type } = call;
  if (call.isUserDefined) return `${quotedName(name)}(${values.join(', ')})`;
  const isArithmetic = isOperator && ARITHMETIC.has(name);
  if (isOperator && OPERATORS.has(name) && (isArithmetic || !hasBindData) && values.length <= 2) {
    const called = values.length === 1 ? `(${name} ${values[0]})` : `(${values.join(` ${name} `)})`;
    // The arguments already have the result's precision, so without the cast DuckDB would add another digit.
    return type.id === 'DECIMAL' ? `cast(${called} as ${typeSql(type)})` : called;
  }
  if (name === 'struct_pack')
    return `struct_pack(${fieldsOf(type)
      .map(({ first }, i) => `${quotedName(first)} := ${values[i]}`)
      .join(', ')})`;
  const listCall = listCallSql(call, values, expressionSql);
  if (listCall !== undefined) return listCall;
  if (!FUNCTIONS.has(name.toLowerCase()) || hasBindData) throw new CannotSplit(`it has the function ${name}`);
  // Unquoted, `position(` has its own syntax.
  return `${name === 'position' ? quotedName(name) : name}(${values.join(', ')})`;
}

/** The `order by` clause, or an empty string if there is no sort key. Constant keys are dropped, because DuckDB rejects them. */
export function orderBySql(orders: readonly Order[], column: ColumnSql): string {
  const sorted = orders.filter(({ expression }) => expression.expression_class !== 'BOUND_CONSTANT');
  const list = sorted.map(
    ({ type, null_order: nulls, expression }) =>
      `${expressionSql(expression, column)}${type === 'DESCENDING' ? ' desc' : ''} ${nulls.toLowerCase()}`,
  );
  return list.length > 0 ? ` order by ${list.join(', ')}` : '';
}

const BOOLEAN: SqlType = { id: 'BOOLEAN', type_info: null };

export function typeOf(expression: Expression): string {
  if (expression.expression_class === 'BOUND_CONSTANT') return typeSql(expression.value.type);
  return typeSql('return_type' in expression ? expression.return_type : BOOLEAN);
}

/** Indexes of the columns referenced by an expression, or by any plan node that contains expressions. */
export function columnsIn(part: unknown): number[] {
  if (typeof part !== 'object' || part === null) return [];
  if ('index' in part && 'expression_class' in part && part.expression_class === 'BOUND_REF') return [part.index as number];
  // Expressions in bind data refer to something other than the input's columns.
  return Object.entries(part).flatMap(([key, value]) => (key === 'function_data' ? [] : columnsIn(value)));
}
