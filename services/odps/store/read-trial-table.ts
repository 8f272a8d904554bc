import { and, eq, sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import { storedPathsOf } from '../../base/deletion-vectors.ts';
import { SqlError } from '../contract.ts';
import type { StoredTable, TableFile, TrialChoice } from '../core/stored-table.ts';
import { trialTables } from '../tables.ts';
import { holdVersion } from './readers.ts';
import { isReferencedSql } from './remove-leftovers.ts';
import { TABLES_DIRECTORY } from './store-files.ts';
import { textRowsSql } from './text-list.ts';

/** A trial's new files are still in the private directory of its run. */
export const isOfTrial = ({ path }: Pick<TableFile, 'path'>): boolean => !path.startsWith(`${TABLES_DIRECTORY}/`);

/** Reads a table as a trial would leave it. Errors: UnknownState. */
export async function readTrialTable(db: Queryable, name: string, { trial, only, mayBeView }: TrialChoice): Promise<StoredTable> {
  const [found] = await db
    .select()
    .from(trialTables)
    .where(and(eq(trialTables.runId, trial), eq(trialTables.name, name)));
  if (!found)
    throw new SqlError(
      'UnknownState',
      `no trial with the run id ${trial} has the table ${name}; it may have been promoted, or have expired`,
    );
  const { after, removed } = found;
  const table =
    only === 'removed' ? (removed ?? { ...after, files: [] }) : only ? { ...after, files: after.files.filter(isOfTrial) } : after;
  if (table.query !== null && !mayBeView)
    throw new SqlError('UnknownState', `${name} is a view, which has no rows of its own in a trial; query the tables that it reads`);
  await holdVersion(db, after.id, removed?.version ?? 0);
  const deleted = await rows(
    db,
    sql`select from (${textRowsSql(table.files.flatMap(({ path }) => storedPathsOf(path)).filter((path) => !isOfTrial({ path })))}) as shared (path)
      where not ${isReferencedSql(sql`shared.path`)} limit 1`,
  );
  if (deleted.length > 0)
    throw new SqlError('UnknownState', `the version of ${name} on which the trial is based has expired; run the trial again`);
  return table;
}

/** The files that a trial's merge replaces, as long as it can be promoted. Compaction leaves them alone. */
export async function filesOfTrials(db: Queryable, name: string): Promise<string[]> {
  const found = await rows<{ paths: string[] }>(
    db,
    sql`select jsonb_agg(file -> 'path') as paths from odps.trial_tables, jsonb_array_elements(removed -> 'files') file
      where name = ${name} group by run_id having bool_and(exists (select from odps.table_files where path = file ->> 'path'))`,
  );
  return found.flatMap(({ paths }) => paths);
}
