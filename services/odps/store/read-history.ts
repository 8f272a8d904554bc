import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { readVersions, type VersionInfo } from './read-table-at.ts';
import { withColumnIds } from './read-tables.ts';

/** A table's current and past versions, without their files. */
export interface TableHistory {
  id: string;
  name: string;
  version: number;
  comment: string | null;
  /** Each entry holds the columns of the versions below `until`. The last entry is current. */
  columns: { until: number; columns: TableColumn[] }[];
  /** The readable versions, oldest first. */
  states: VersionInfo[];
}

/** @returns undefined if there is no such table. Views have no history */
export async function readHistory(db: Queryable, table: { name: string } | { id: string }): Promise<TableHistory | undefined> {
  const matches = 'name' in table ? sql`name = ${table.name}` : sql`id = ${table.id}`;
  const [found] = await rows<Omit<TableHistory, 'states'>>(
    db,
    sql`select id, name, version, comment, past_columns || jsonb_build_object('until', version + 1, 'columns', columns) as columns
      from odps.tables where ${matches} and query is null`,
  );
  if (!found) return undefined;
  const columns = found.columns.map((each) => ({ ...each, columns: withColumnIds(each.columns) }));
  // Ignore versions that were published after the query above.
  const states = (await readVersions(db, found.id)).filter(({ version, isKept }) => isKept && version <= found.version);
  return { ...found, columns, states };
}

/** The history as it was when `version` was current. */
export const historyAt = (history: TableHistory, version: number): TableHistory => ({
  ...history,
  version,
  columns: history.columns.filter((_, i, all) => i === 0 || all[i - 1]!.until <= version),
  states: history.states.filter((state) => state.version <= version),
});
