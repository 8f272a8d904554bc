/** The target of an export in MySQL or MariaDB. */
import { ConnectionError } from '../contract.ts';
import { backquoted, tableSql } from '../core/database-names.ts';
import { MARKER_TABLE } from '../core/export-marker.ts';
import type { OutgoingColumn } from '../core/outgoing-columns.ts';
import type { Assignment, ExportTable, TableOptions } from '../export-table.ts';
import { cascadesTo } from './cascades.ts';
import { checkRows, columnSql, sameKeySql } from './check-rows.ts';
import { dialect } from './export-dialect.ts';
import { hasPrivilege } from './grants.ts';
import type { MysqlLink } from './link.ts';
import { fileSql, literal, loadRows, tableOptionsSql } from './load-rows.ts';

/** Rows are staged and compared in UTC, where no time is ambiguous. */
export const IN_UTC = "time_zone = '+00:00'";
/** InnoDB's limit of 3,072 bytes, at 4 bytes a character. */
const KEY_CHARACTERS_MAX = 768;

/** @param zone the time zone in which the session began */
export function exportTable(
  link: MysqlLink,
  { schema, name }: { schema: string; name: string },
  { isDryRun, temporaryName, zone }: TableOptions & { zone: string },
): ExportTable {
  const { query } = link;
  const sql = tableSql({ schema, name }, backquoted);
  const markersSql = tableSql({ schema, name: MARKER_TABLE }, backquoted);
  const [loaded, converted] = [temporaryName(), temporaryName()];
  /** The temporary table that a dry run creates instead of the target. */
  let temporaryTarget: string | undefined;
  /** Defaults and triggers must see the same local time as in the application's sessions. */
  const change = async (statement: string, assignments: readonly Assignment[] = []): Promise<void> => {
    await query(`set time_zone = ${literal(zone)}`);
    // The server passes a TIMESTAMP through local time, which repeats an hour when the clocks go back. The zone's present offset does not.
    if (assignments.some(({ to }) => to.baseType === 'timestamp'))
      await query("set time_zone = concat(if(now() < utc_timestamp(), '', '+'), time_format(timediff(now(), utc_timestamp()), '%H:%i'))");
    await query(isDryRun ? `explain ${statement}` : statement);
    await query(`set ${IN_UTC}`);
  };
  return {
    kind: 'mysql',
    dialect,
    stagedSql: `${converted} c`,
    schema,
    name,
    sql,
    markersSql,
    query,
    literal,
    fileSql,
    hasMarkers: async () => (await findTable(link, schema, MARKER_TABLE)) !== undefined,
    async describe() {
      const id = temporaryTarget ?? (await findTable(link, schema, name));
      if (id === undefined) return undefined;
      const columns = (await query(`show full columns from ${temporaryTarget ?? sql}`)).map(({ Field, Type, Collation = null }) => ({
        name: Field!,
        type: Type!,
        baseType: /^\w+/.exec(Type!)![0],
        collation: Collation,
      }));
      return { id, columns };
    },
    cascadesTo: (cleared) => cascadesTo(link, schema, name, cleared),
    load: (columns, path) => loadRows(link, loaded, columns, path),
    async create(columns, key) {
      const definitions = columns.map(
        (column) => `${backquoted(column.name)} ${key.includes(column) ? keyType(column, key.length) : column.type}`,
      );
      if (key.length > 0) definitions.push(`primary key (${key.map((column) => backquoted(column.name)).join(', ')})`);
      else if (await requiresPrimaryKey(link)) definitions.push('feitian_id bigint auto_increment invisible primary key');
      if (isDryRun) {
        await assertPrivilege(link, 'CREATE', schema, name);
        temporaryTarget = temporaryName();
      }
      await query(
        `create ${temporaryTarget ? `temporary table ${temporaryTarget}` : `table ${sql}`} (${definitions.join(', ')}) ${tableOptionsSql(link)}`,
      );
    },
    async addColumns(columns) {
      if (isDryRun) return await assertPrivilege(link, 'ALTER', schema, name);
      const added = columns.map(
        ({ name, type }) => `add ${backquoted(name)} ${type}${type === 'longtext' ? ' character set utf8mb4' : ''}`,
      );
      await query(`alter table ${sql} ${added.join(', ')}`);
    },
    check: (assignments) => checkRows(link, temporaryTarget ?? sql, { loaded, converted }, assignments),
    async storeHashes(hashesSql) {
      const hashes = temporaryName();
      await query(`create temporary table ${hashes} (hash bigint primary key) engine InnoDB`);
      await query(`insert into ${hashes} ${hashesSql}`);
      return hashes;
    },
    async unstage(key, conditionSql) {
      await query(`delete c from ${converted} c join ${sql} t on ${sameKeySql(key)} where ${conditionSql}`);
    },
    clear: () => change(`delete from ${sql}`),
    write: (assignments) => writeRows((statement) => change(statement, assignments), sql, converted, assignments),
    // AUTO_INCREMENT follows explicit values by itself.
    advanceSequences: async () => [],
  };
}

export async function assertPrivilege(link: MysqlLink, privilege: string, schema: string, name: string): Promise<void> {
  if (!(await hasPrivilege(link, [privilege], schema, name)))
    throw new ConnectionError('Refused', `the user lacks the privilege ${privilege} for the table ${name}`);
}

async function requiresPrimaryKey({ query }: MysqlLink): Promise<boolean> {
  const settings = await query("show variables where variable_name in ('sql_require_primary_key', 'innodb_force_primary_key')");
  return settings.some(({ Value }) => Value === 'ON');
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
async function writeRows(
  query: (sql: string) => Promise<void>,
  table: string,
  converted: string,
  assignments: readonly Assignment[],
): Promise<void> {
  const key = assignments.filter(({ isKey }) => isKey);
  // A time in the key is set too, because it may have ON UPDATE CURRENT_TIMESTAMP.
  const updates = assignments
    .filter(({ isKey, to }) => !isKey || /^(datetime|timestamp)$/.test(to.baseType))
    .map((each) => `${columnSql('t', each)} = ${columnSql('c', each)}`);
  if (key.length > 0 && updates.length > 0)
    await query(`update ${converted} c straight_join ${table} t on ${sameKeySql(key)} set ${updates.join(', ')}`);
  await query(
    `insert into ${table} (${assignments.map(({ to }) => backquoted(to.name)).join(', ')})
     select ${assignments.map((each) => columnSql('c', each)).join(', ')} from ${converted} c
     ${key.length > 0 ? `where not exists (select 1 from ${table} t where ${sameKeySql(key)})` : ''}`,
  );
}
