import { SqlError } from '../../contract.ts';
import type { SqlSpan } from '../../core/change.ts';
import { ComposedSql } from '../../core/composed-sql.ts';
import { sqlTokens } from '../../core/sql-tokens.ts';
import type { TableColumn } from '../../core/table-columns.ts';
import { is } from '../../core/token-reader.ts';
import { assignedValue } from '../../core/values-query.ts';
import { checkValues } from '../check-values.ts';
import { RESULT_TABLE } from '../run-query.ts';
import { resultColumns } from '../save-result.ts';
import { type ChangeContext, withResult } from './context.ts';

/**
 * Validates a default, which later runs unchecked in other users' statements and in loads by jobs. So it must give one value and read nothing.
 * @param value a span of the statement, or a stored default. @returns the SQL to store. Errors: InvalidSql.
 */
export async function checkedDefault(
  context: ChangeContext,
  value: SqlSpan | string,
  to: TableColumn,
  signal: AbortSignal,
): Promise<string> {
  const refusal = new SqlError(
    'InvalidSql',
    `the default of ${to.name} must be one value, without queries, parameters and user-defined functions`,
  );
  const { sql } = new ComposedSql(context.sql).add(value);
  if (sqlTokens(sql).some((token) => token.kind === 'parameter' || is(token, 'select'))) throw refusal;
  // In a condition, DuckDB refuses aggregates, windows and `unnest`.
  const selected = new ComposedSql(sql).add(
    'select ',
    ...assignedValue(sql, { start: 0, end: sql.length }, to),
    ` where (${sql}) is null or true`,
  );
  return withResult(context, new ComposedSql(context.sql).add(selected.sql), signal, async (query) => {
    const [found, ...others] = await resultColumns(query);
    if ([others, query.tables, query.stored, query.functions].some(({ length }) => length > 0)) throw refusal;
    await checkValues(query.connection, RESULT_TABLE, [{ ...found!, to }]);
    return sql;
  });
}
