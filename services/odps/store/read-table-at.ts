import { type SQL, sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import { SqlError } from '../contract.ts';
import type { StoredTable, TableRow, TrialChoice, VersionChoice } from '../core/stored-table.ts';
import { FILES_JSON_SQL, TABLE_ROW_SQL, withColumnIds } from './read-tables.ts';
import { readTrialTable } from './read-trial-table.ts';
import { holdVersion } from './readers.ts';
import { VIEW_CHANGE } from './relation-rows.ts';

/** How long a version stays readable after it is superseded. */
const RETENTION = sql`interval '24 hours'`;

type PastVersion = Exclude<VersionChoice, TrialChoice>;

export interface VersionInfo {
  version: number;
  atMs: number;
  change: string;
  /** The version is still readable. */
  isKept: boolean;
}

/** Reads a current or past version of a table. Error codes and `table_states` call a version a *state*. Errors: UnknownTable, UnknownState. */
export async function readTableAt(db: Queryable, name: string, choice: VersionChoice): Promise<StoredTable> {
  if ('trial' in choice) return readTrialTable(db, name, choice);
  const [table] = await rows<TableRow>(db, sql`select ${TABLE_ROW_SQL} from odps.tables where name = ${name}`);
  if (!table) throw new SqlError('UnknownTable', `there is no table ${name}`);
  return readTableRowAt(db, table, choice);
}

/** Like `readTableAt`, but ignores versions newer than the given row. Errors: UnknownState. */
export async function readTableRowAt(db: Queryable, table: TableRow, choice: PastVersion, { holds = true } = {}): Promise<StoredTable> {
  const { pastColumns, dependsOn: _, spelling: __, ...current } = table;
  const versions = (await readVersions(db, table.id)).filter(({ version }) => version <= table.version);
  const state = versions.findLast((each) => ('version' in choice ? each.version === choice.version : each.atMs <= choice.atMs));
  if (!state?.isKept || (holds && !(await holdVersion(db, table.id, state.version))))
    throw unknownVersion(
      table.name,
      choice,
      versions.filter(({ isKept }) => isKept),
    );
  const { version } = state;
  if (holds && state.change === VIEW_CHANGE)
    throw new SqlError('UnknownState', `version ${version} of ${table.name} is a view, which has no rows`);
  const columns = pastColumns.find(({ until }) => version < until)?.columns ?? table.columns;
  return { ...current, version, query: null, columns: withColumnIds(columns), files: await filesAt(db, table.id, version) };
}

/** Lists a table's versions, oldest first. */
export const readVersions = (db: Queryable, id: string): Promise<VersionInfo[]> =>
  rows(
    db,
    sql`select version, (extract(epoch from at) * 1000)::bigint as "atMs", change,
      coalesce(lead(at) over (order by version) > now() - ${RETENTION}, true)
        and version >= (select coalesce(max(removed), 0) from odps.past_files where table_id = ${id} and is_released) as "isKept"
      from odps.table_states where table_id = ${id} order by version`,
  );

/** The files of a table's version. Takes the table's id, since another table may have taken its name meanwhile. */
export async function filesAt(db: Queryable, id: string, version: number): Promise<StoredTable['files']> {
  const [found] = await rows<Pick<StoredTable, 'files'>>(
    db,
    sql`select ${FILES_JSON_SQL} as files from (${filesOfVersionSql(id, version)}) files`,
  );
  return found!.files;
}

export function filesOfVersionSql(id: string | SQL, version: number | SQL): SQL {
  const columns = sql`path, bytes, rows, partition, ranges, added`;
  return sql`select ${columns} from odps.table_files where "table" = (select name from odps.tables where id = ${id}) and added <= ${version}
    union all
    select ${columns} from odps.past_files where table_id = ${id} and added <= ${version} and removed > ${version}`;
}

function unknownVersion(name: string, choice: PastVersion, kept: readonly VersionInfo[]): SqlError {
  const wanted = 'version' in choice ? `version ${choice.version}` : `state at ${timeText(choice.atMs)}`;
  if (kept.length === 0) return new SqlError('UnknownState', `the table ${name} has no ${wanted}: it has no committed version`);
  const range = [kept[0]!, kept.at(-1)!].map(({ version, atMs }) => `${version} (${timeText(atMs)})`);
  const hint = 'A version can be read for a day after the next one has come, unless it is purged or the disks fill.';
  return new SqlError('UnknownState', `the table ${name} has no ${wanted}: it has the versions ${range.join(' to ')}`, {
    details: { hint },
  });
}

const timeText = (ms: number): string => new Date(ms).toISOString();
