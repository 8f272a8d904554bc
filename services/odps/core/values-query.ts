/**
 * Generates SQL for the values of `insert … values` and `update … set`. DuckDB would first unify the types in each column, which corrupts
 * 9007199254740993 next to 1.5, or a time next to a date. So each scalar is converted to text on its own, then checked and cast to its column's type.
 */

import { quoted } from '../../base/sql-quote.ts';
import type { SqlSpan } from './change.ts';
import { castToType, isUnion } from './column-form.ts';
import { ComposedSql } from './composed-sql.ts';
import type { TableColumn } from './table-columns.ts';

type SqlPieces = (string | SqlSpan)[];

export const NUMBER_TYPE = /^(U?(TINY|SMALL|BIG|HUGE)INT|U?INTEGER|BIGNUM|DECIMAL\([\d,]*\)|FLOAT|DOUBLE)$/;
/** Non-numeric types that can be parsed from the text of any compatible value. */
const TEXT_TYPE = /^(VARCHAR|BOOLEAN|UUID|BIT|ENUM\(.*\)|INTERVAL|DATE|TIME(STAMP)?(_\w+| WITH TIME ZONE)?)$/s;
/** Ends the type of a list or an array. */
export const LIST_ENDING = /\[\d*\]$/;
const TEXT_OR_NULL = /^('[^']*'|null)$/i;
const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?(e[-+]?\d+)?$/i;
const DEFAULT = /^default$/i;
const PARAMETER = /^\$(\d+)$/;

const isReadFromText = (type: string): boolean => NUMBER_TYPE.test(type) || TEXT_TYPE.test(type);
const isScalarList = (type: string): boolean => LIST_ENDING.test(type) && isReadFromText(type.replace(LIST_ENDING, ''));

export function valuesQuery(sql: string, rows: readonly (readonly SqlSpan[])[], columns: readonly TableColumn[]): ComposedSql {
  const isTextOrNull = (value: SqlSpan | undefined): boolean => !value || TEXT_OR_NULL.test(sql.slice(value.start, value.end));
  const isTyped = columns.map((_, position) => !rows.every((row) => isTextOrNull(row[position])));
  const query = new ComposedSql(sql).add('values ');
  for (const [i, row] of rows.entries()) {
    for (const [position, value] of row.entries()) {
      const [column, valueSql] = [columns[position], sql.slice(value.start, value.end)];
      query.add(position > 0 ? ', ' : i > 0 ? ', (' : '(');
      if (column && DEFAULT.test(valueSql))
        query.add(defaultSql(column), isReadFromText(column.type) ? '::varchar' : isScalarList(column.type) ? '::varchar[]' : '');
      else if (column && isNullUnion(column, valueSql)) query.add(`null::${column.type}`);
      else if (column && isReadFromText(column.type)) query.add(...asText(value, valueSql, column));
      else
        query.add(
          ...(column && isTyped[position] && (rows.length > 1 || isScalarList(column.type))
            ? castToColumn(value, valueSql, column)
            : [value]),
        );
    }
    query.add(')');
  }
  return query;
}

function asText(value: SqlSpan, valueSql: string, column: TableColumn): SqlPieces {
  if (TEXT_OR_NULL.test(valueSql)) return [value];
  return isNumberFor(column, valueSql) ? [`'${valueSql}'`] : ['(', value, ')::varchar'];
}

/** Casts blobs, JSON and nested values directly, since their text does not show whether they fit. */
function castToColumn(value: SqlSpan, valueSql: string, column: TableColumn): SqlPieces {
  const { type } = column;
  if (isScalarList(type)) return ['(', value, ')::varchar[]'];
  const hasOwnType = !TEXT_OR_NULL.test(valueSql) && !PARAMETER.test(valueSql);
  return hasOwnType && type !== 'BLOB' && type !== 'JSON' ? checkedCast(value, column) : ['cast(', value, ` as ${type})`];
}

/** SQL for the value assigned to a column in `update … set`. */
export function assignedValue(sql: string, value: SqlSpan, column: TableColumn): SqlPieces {
  const valueSql = sql.slice(value.start, value.end);
  if (DEFAULT.test(valueSql)) return [defaultSql(column)];
  if (isNullUnion(column, valueSql)) return [`null::${column.type}`];
  if (isNumberFor(column, valueSql)) return [`'${valueSql}'`];
  if (PARAMETER.test(valueSql) && isReadFromText(column.type)) return ['(', value, ')::varchar'];
  return /^(\$\w+|\?)$/.test(valueSql) ? ['cast(', value, ` as ${column.type})`] : ['(', value, '\n)'];
}

/** SQL for the value of a column to which a statement gives none. */
export function defaultSql(column: TableColumn): string {
  const { default: value = 'null', type } = column;
  return `cast((${isNumberFor(column, value) ? `'${value}'` : value}) as ${type})`;
}

/** A bare null becomes an integer in a result, which DuckDB casts only to a union with such a member. */
const isNullUnion = ({ type }: TableColumn, valueSql: string): boolean => /^null$/i.test(valueSql) && isUnion(type);

/** Numeric literals are passed as text, because DuckDB parses one with an exponent or more than 38 digits as a double. */
const isNumberFor = ({ type }: TableColumn, valueSql: string): boolean => NUMBER_TYPE.test(type) && NUMBER.test(valueSql);

/** Casts a nested value to its column's type, and fails if the cast is lossy. The lambda evaluates the value only once. */
function checkedCast(value: SqlSpan, { name, type }: TableColumn): SqlPieces {
  const stored = `try_cast(v as ${type})`;
  // DuckDB has no cast from a union to its member.
  const differs = isUnion(type)
    ? `v is not null and ${stored}::varchar is distinct from v::varchar`
    : `cast_to_type(${stored}, v) is distinct from v`;
  const isLossySql = `typeof(v) <> 'VARCHAR' and ${differs}`;
  const reason = quoted(` does not fit into the column ${name}, which is ${type}`);
  return ['list_transform([', value, `], lambda v: if(${isLossySql}, error(v::varchar || ${reason}), ${castToType('v', type)}))[1]`];
}

/** Maps each parameter that is a value by itself (`$1`, but not `$1 + 1`) to its target column, by parameter index. */
export function columnsOfParameters(
  sql: string,
  rows: readonly (readonly SqlSpan[])[],
  columns: readonly TableColumn[],
): Map<number, TableColumn> {
  const found = new Map<number, TableColumn>();
  for (const row of rows)
    for (const [position, { start, end }] of row.entries()) {
      const [, number] = PARAMETER.exec(sql.slice(start, end)) ?? [];
      if (number !== undefined && columns[position]) found.set(Number(number) - 1, columns[position]);
    }
  return found;
}
