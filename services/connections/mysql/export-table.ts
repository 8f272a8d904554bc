/** The target of an export in MySQL or MariaDB. DDL commits at once, so the transaction begins after it, and the lock belongs to the session. */
import { digestOf } from '../../base/digest.ts';
import { ConnectionError } from '../contract.ts';
import { backquoted, parseTableName, tableSql } from '../core/database-names.ts';
import { MARKER_TABLE } from '../core/export-marker.ts';
import type { OutgoingColumn } from '../core/outgoing-columns.ts';
import { markerColumnsSql } from '../export-markers.ts';
import type { Assignment, ExportTable } from '../export-table.ts';
import { cascadesTo } from './cascades.ts';
import { CONVERTED, checkRows, columnSql, sameKeySql } from './check-rows.ts';
import type { MysqlLink } from './link.ts';
import { fileSql, LOADED, literal, loadRows, tableOptionsSql } from './load-rows.ts';

const SETTINGS =
  "sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO,NO_ENGINE_SUBSTITUTION', sql_safe_updates = 0, max_sort_length = 8192";
const LOCK_SECONDS = 3_600;
/** InnoDB's limit of 3,072 bytes, at 4 bytes a character. */
const KEY_CHARACTERS_MAX = 768;

export async function openExportTable(link: MysqlLink, text: string): Promise<ExportTable> {
  const { query } = link;
  const { schema = link.url.database, name } = parseTableName(text);
  const sql = tableSql({ schema, name }, backquoted);
  const markersSql = tableSql({ schema, name: MARKER_TABLE }, backquoted);
  const lockName = await digestOf([Buffer.from(`${MARKER_TABLE} ${sql.toLowerCase()}`)]);
  await query(`set ${SETTINGS}`);
  return {
    kind: 'mysql',
    name,
    sql,
    markersSql,
    query,
    literal,
    fileSql,
    async lock() {
      if ((await findTable(link, schema, MARKER_TABLE)) === undefined)
        await query(`create table if not exists ${markersSql} (${markerColumnsSql('text')}) ${tableOptionsSql(link)}`);
      const [lock] = await query(`select get_lock('${lockName}', ${LOCK_SECONDS}) as is_held`);
      if (lock!.is_held !== '1') throw new ConnectionError('Unavailable', `another export to ${text} is still running`);
    },
    async describe() {
      const id = await findTable(link, schema, name);
      if (id === undefined) return undefined;
      const columns = (await query(`show full columns from ${sql}`)).map(({ Field, Type, Collation = null }) => ({
        name: Field!,
        type: Type!,
        baseType: /^\w+/.exec(Type!)![0],
        collation: Collation,
      }));
      return { id, columns };
    },
    cascadesTo: () => cascadesTo(link, schema, name),
    load: (columns, path) => loadRows(link, columns, path),
    async create(columns, key) {
      const definitions = columns.map(
        (column) => `${backquoted(column.name)} ${key.includes(column) ? keyType(column, key.length) : column.type}`,
      );
      if (key.length > 0) definitions.push(`primary key (${key.map((column) => backquoted(column.name)).join(', ')})`);
      await query(`create table ${sql} (${definitions.join(', ')}) ${tableOptionsSql(link)}`);
    },
    async addColumns(columns) {
      const added = columns.map(
        ({ name, type }) => `add ${backquoted(name)} ${type}${type === 'longtext' ? ' character set utf8mb4' : ''}`,
      );
      await query(`alter table ${sql} ${added.join(', ')}`);
    },
    check: (assignments) => checkRows(link, sql, assignments),
    async transact(work) {
      // The gap locks of higher levels would let exports to different tables deadlock on their markers.
      await query('set transaction isolation level read committed');
      await query('start transaction');
      await work();
      await query('commit');
    },
    async clear() {
      await query(`delete from ${sql}`);
    },
    write: (assignments) => writeRows(link, sql, assignments),
    async release() {
      await query('rollback');
      await query(`do release_lock('${lockName}')`);
      await query(`drop temporary table if exists ${LOADED}, ${CONVERTED}`);
    },
  };
}

function keyType({ type }: OutgoingColumn, keyColumns: number): string {
  const length = Math.floor(KEY_CHARACTERS_MAX / keyColumns);
  return type === 'longblob' ? `varbinary(${length})` : type === 'longtext' || type === 'json' ? `varchar(${length})` : type;
}

/** @returns the time of the table's definition */
async function findTable({ query }: MysqlLink, schema: string, name: string): Promise<string | undefined> {
  const [table] = await query(
    `select create_time as created, t.engine as engine, e.transactions as transactions
     from information_schema.tables t left join information_schema.engines e on e.engine = t.engine
     where table_schema = ${literal(schema)} and table_name = ${literal(name)}`,
  );
  if (!table) return undefined;
  if (table.transactions === 'YES') return table.created ?? '';
  const problem = table.engine ? `has the engine ${table.engine}, which has no transactions` : 'is a view';
  throw new ConnectionError('Refused', `${name} ${problem}; an export needs an InnoDB table`);
}

/** ON DUPLICATE KEY UPDATE would also overwrite a row that collides in another unique index. */
async function writeRows({ query }: MysqlLink, table: string, assignments: readonly Assignment[]): Promise<void> {
  const key = assignments.filter(({ isKey }) => isKey);
  // A time in the key is set too, because it may have ON UPDATE CURRENT_TIMESTAMP.
  const updates = assignments
    .filter(({ isKey, to }) => !isKey || /^(datetime|timestamp)$/.test(to.baseType))
    .map((each) => `${columnSql('t', each)} = ${columnSql('c', each)}`);
  if (key.length > 0 && updates.length > 0)
    await query(`update ${CONVERTED} c straight_join ${table} t on ${sameKeySql(key)} set ${updates.join(', ')}`);
  await query(
    `insert into ${table} (${assignments.map(({ to }) => backquoted(to.name)).join(', ')})
     select ${assignments.map((each) => columnSql('c', each)).join(', ')} from ${CONVERTED} c
     ${key.length > 0 ? `where not exists (select 1 from ${table} t where ${sameKeySql(key)})` : ''}`,
  );
}
