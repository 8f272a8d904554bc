/**
 * The query for `insert into t values (…), (…)`. DuckDB would give all values of a column one type first, and so 9007199254740993 would change beside 1.5. Here each
 * value becomes text, which is then checked and converted for its column.
 */
import type { Part } from './change.ts';
import { ComposedSql } from './composed-sql.ts';
import type { TableColumn } from './table-columns.ts';

/** Types whose values can be read from the text of any value that fits. */
const FROM_TEXT = /^(U?(TINY|SMALL|BIG)INT|U?INTEGER|DECIMAL\(.*\)|FLOAT|DOUBLE|VARCHAR)$/;
const IS_TEXT = /^('[^']*'|null)$/i;
const PARAMETER = /^\$(\d+)$/;

export function valuesQuery(sql: string, rows: readonly (readonly Part[])[], columns: readonly TableColumn[]): ComposedSql {
  const query = new ComposedSql(sql).add('values ');
  for (const [i, row] of rows.entries()) {
    for (const [place, value] of row.entries()) {
      const needsCast = FROM_TEXT.test(columns[place]?.type ?? '') && !IS_TEXT.test(sql.slice(value.start, value.end));
      query.add(place > 0 ? ', ' : i > 0 ? ', (' : '(', ...(needsCast ? ['(', value, ')::varchar'] : [value]));
    }
    query.add(')');
  }
  return query;
}

/** The columns that get parameters which stand alone, by the indexes of these. */
export function columnsOfParameters(
  sql: string,
  rows: readonly (readonly Part[])[],
  columns: readonly TableColumn[],
): Map<number, TableColumn> {
  const found = new Map<number, TableColumn>();
  for (const row of rows)
    for (const [place, { start, end }] of row.entries()) {
      const [, number] = PARAMETER.exec(sql.slice(start, end)) ?? [];
      if (number !== undefined && columns[place]) found.set(Number(number) - 1, columns[place]);
    }
  return found;
}
