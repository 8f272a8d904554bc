/** Each merge in the log has the hashes of its keys. They are read only when two series share a table, or an export is late. They never leave the server. */
import { hasKeys, type LogEntry } from '../core/export-log.ts';
import type { Assignment, ExportTable, TargetColumn } from '../export-table.ts';
import { differsSql, keyOf, matchedSql, storedHashSql, targetsOf } from './compare-sql.ts';
import { insertRecords, listSql } from './records.ts';

/** On average. A `text` of MySQL holds three times as many. */
const KEYS_PER_RECORD = 1_000;

const listsSql = (entries: readonly LogEntry[]): string => entries.map(({ id }) => listSql('keys', id)).join(', ');

/** Call after the rows are written. */
export async function saveKeys(table: ExportTable, tableId: string, entry: LogEntry, assignments: readonly Assignment[]): Promise<void> {
  const hashes = `select distinct ${storedHashSql(table, targetsOf(keyOf(assignments)))} as hash from ${matchedSql(table, assignments)}`;
  const id = `hash % ${Math.ceil(entry.rows / KEYS_PER_RECORD)}`;
  const records = `select ${id} as id, ${table.dialect.packedHashesSql} as content from (${hashes}) hashes group by 1`;
  await insertRecords(table, tableId, listsSql([entry]), records);
}

export async function deleteKeys({ query, markersSql }: ExportTable, entries: readonly LogEntry[]): Promise<void> {
  if (entries.length > 0) await query(`delete from ${markersSql} where table_name in (${listsSql(entries)})`);
}

/** Some staged rows would change what other merges have written. */
interface Overlap {
  /** Selects these rows of `t`. It is missing if the log can't tell which they are. */
  conditionSql?: string;
}

/** @param merges all with the same key and columns */
export async function findOverlap(
  table: ExportTable,
  columns: readonly TargetColumn[],
  assignments: readonly Assignment[],
  merges: readonly LogEntry[],
): Promise<Overlap | undefined> {
  const { query, dialect, markersSql } = table;
  const hasRows = async (from: string): Promise<boolean> => (await query(`select 1 from ${from} limit 1`)).length > 0;
  const shared = assignments.filter(({ isKey, to }) => !isKey && merges[0]!.columns.includes(to.name));
  if (shared.length === 0) return undefined;
  const changedRows = `${matchedSql(table, assignments)} where ${differsSql(table, shared)}`;
  if (!(await hasRows(changedRows))) return undefined;
  const key = merges[0]!.key.flatMap((name) => columns.find((column) => column.name === name) ?? []);
  if (key.length < merges[0]!.key.length || !merges.every(hasKeys)) return {};

  const hash = storedHashSql(table, key);
  const changed = await table.storeHashes(`select distinct ${hash} from ${changedRows}`);
  const common = await table.storeHashes(
    `select distinct changed.hash from ${markersSql} m cross join ${dialect.joinUnpackedSql('m.scope', `${changed} changed`)}
     where m.table_name in (${listsSql(merges)}) and changed.hash = unpacked.hash`,
  );
  return (await hasRows(common)) ? { conditionSql: `${hash} in (select hash from ${common})` } : undefined;
}
