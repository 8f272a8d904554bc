/** Time travel: `from t at (version => 3)`. DuckDB holds only one version of a table, so each referenced version (*state*) becomes its own table. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { SqlError } from '../contract.ts';
import type { Edit } from '../core/edited-sql.ts';
import { closingParenthesis } from '../core/rename-tables.ts';
import type { Token } from '../core/sql-tokens.ts';
import type { VersionChoice } from '../core/stored-table.ts';
import { is } from '../core/token-reader.ts';

export interface NamedState {
  table: string;
  /** The generated name of the table for this version. It contains a slash, so it can't collide with a user's table. */
  as: string;
  unit: 'VERSION' | 'TIMESTAMP';
  /** SQL expression for the version or timestamp. */
  wanted: string;
}

/** Builds the edit that removes `at (version => 3)` from a query. @param table index of the table's first token */
export function removeAtClause(
  sql: string,
  tokens: readonly Token[],
  table: number,
  unit: NamedState['unit'],
): { wanted: string; edit: Edit } {
  const at = tokens.findIndex(
    (token, i) => i > table && is(token, 'at') && is(tokens[i + 1], '(') && is(tokens[i + 2], unit.toLowerCase()),
  );
  const [arrow, close] = [tokens[at + 4]!, tokens[closingParenthesis(tokens, at + 1)]!];
  return { wanted: sql.slice(arrow.end, close.start), edit: { start: tokens[at]!.start, end: close.end, text: '' } };
}

/** The run id of a trial, as a literal. With a task's name, it stands for the rows that have failed the tests of that task. */
const TRIAL_VERSION = /^\s*'([0-9a-f]{8}-[0-9a-f-]{27}(?:\.[\w-]+)?)(?: (added|removed))?'\s*$/;

/** Evaluates the expression for the version or timestamp. Errors: InvalidSql. */
export async function evaluateAtClause(connection: DuckDBConnection, { table, unit, wanted }: NamedState): Promise<VersionChoice> {
  const isVersion = unit === 'VERSION';
  const [, trial, only] = (isVersion && TRIAL_VERSION.exec(wanted)) || [];
  if (trial) return { trial, only };
  const value = isVersion ? `cast((${wanted}\n) as bigint)` : `epoch_ms(cast((${wanted}\n) as timestamptz))`;
  const chosen = (await connection.runAndReadAll(`select ${value}`)).getRows()[0]![0];
  if (chosen === null) throw new SqlError('InvalidSql', `the ${unit.toLowerCase()} of the table ${table} is null`);
  return isVersion ? { version: Number(chosen) } : { atMs: Number(chosen) };
}
