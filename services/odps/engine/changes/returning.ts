/** A `returning` clause is a query over files that hold only the changed rows. */
import { SqlError } from '../../contract.ts';
import type { SqlSpan } from '../../core/change.ts';
import { ComposedSql } from '../../core/composed-sql.ts';
import type { TableFile } from '../../core/stored-table.ts';
import type { ResultColumn } from '../../session-contract.ts';
import type { OpenQuery } from '../open-query.ts';
import type { ChangeContext } from './context.ts';
import { aliasedTarget } from './matching-rows.ts';

interface Returning {
  table: string;
  alias?: string;
  returning?: SqlSpan;
}

const queryOf = (sql: string, change: Returning): ComposedSql =>
  new ComposedSql(sql).add('select ', change.returning!, ` from ${aliasedTarget(change)}`);

export async function describeReturning(context: ChangeContext, change: Returning): Promise<readonly ResultColumn[]> {
  if (!change.returning) return [];
  const { first, close } = await context.prepareQuery(queryOf(context.sql, change), { target: change.table, changedRows: [] });
  close();
  if (first.parameters.length > 0) throw new SqlError('InvalidSql', 'returning takes no parameters');
  return first.columns;
}

/** Runs the query before `publish`, so that an error in it changes nothing. @returns the query with its result, if there is such a clause */
export async function publishReturning(
  context: ChangeContext,
  change: Returning,
  changedRows: TableFile[],
  signal: AbortSignal,
  publish: () => Promise<void>,
): Promise<OpenQuery | undefined> {
  const prepared =
    change.returning && (await context.prepareQuery(queryOf(context.sql, change), { target: change.table, changedRows }, signal));
  const result = await prepared?.run([], signal);
  try {
    await publish();
    return result;
  } catch (error) {
    if (result) await context.close(result);
    throw error;
  }
}
