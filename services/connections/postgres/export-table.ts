import { quoted, quotedName } from '../../base/sql-quote.ts';
import { ConnectionError } from '../contract.ts';
import { parseTableName, type TableName, tableSql } from '../core/database-names.ts';
import { MARKER_TABLE } from '../core/export-marker.ts';
import type { OutgoingColumn } from '../core/outgoing-columns.ts';
import { markerColumnsSql } from '../export-markers.ts';
import type { Assignment, ExportTable, TargetColumn } from '../export-table.ts';
import { checkRows, conversionOf, LOADED, sameKeySql } from './check-rows.ts';
import { describeColumns } from './columns.ts';
import type { PostgresLink } from './link.ts';
import { tableTreeSql } from './source-tables.ts';

/** After waiting for the lock, an export must see what the one before it has committed. */
const READ_COMMITTED = 'isolation level read committed';
const NAME_BYTES_MAX = 63;

export async function openExportTable(link: PostgresLink, text: string): Promise<ExportTable> {
  const { query } = link;
  const { schema, name } = await resolveName(link, parseTableName(text));
  const sql = tableSql({ schema, name }, wholeName);
  const markersSql = tableSql({ schema, name: MARKER_TABLE }, wholeName);
  const beginLocked = async (table: string): Promise<void> => {
    await link.begin(READ_COMMITTED);
    await query(`select pg_advisory_xact_lock(hashtext('${MARKER_TABLE}'), hashtext(${quoted(table)}))`);
  };
  return {
    kind: 'postgres',
    name,
    sql,
    markersSql,
    query,
    literal: quoted,
    fileSql: (columns, rows, path) =>
      `copy (select ${columns.map(({ textSql }) => textSql).join(', ')} from ${rows}) to ${quoted(path)} (format csv, header false, force_quote *)`,
    async lock() {
      await beginLocked(markersSql);
      // Unlike an oid, a regclass still names its table after a dump and restore.
      if (!(await findTable(link, schema, MARKER_TABLE))) await query(`create table ${markersSql} (${markerColumnsSql('regclass')})`);
      await query('commit');
      await beginLocked(sql);
    },
    async describe() {
      const id = await findTable(link, schema, name);
      return id === undefined ? undefined : { id, columns: await targetColumns(link, sql) };
    },
    async cascadesTo() {
      // The lock keeps new foreign keys away.
      await query(`lock table ${sql} in row exclusive mode`);
      const [other] = await query(
        `${tableTreeSql(sql)} select conrelid::regclass as name from pg_constraint
         where confrelid in (table tree) and conrelid not in (table tree) and confdeltype in ('c', 'n', 'd') limit 1`,
      );
      return other?.name ?? undefined;
    },
    async load(columns, path) {
      await query(`create table ${LOADED} (${columns.map(definitionSql).join(', ')}) on commit drop`);
      await link.copyIn(`copy ${LOADED} from stdin (format csv)`, path);
      await query(`analyze ${LOADED}`);
    },
    async create(columns, key) {
      const primaryKey = key.length > 0 ? `, primary key (${key.map((column) => quotedName(column.name)).join(', ')})` : '';
      await query(`create table ${sql} (${columns.map(definitionSql).join(', ')}${primaryKey})`);
    },
    async addColumns(columns) {
      await query(`alter table ${sql} ${columns.map((column) => `add ${definitionSql(column)}`).join(', ')}`);
    },
    check: (assignments) => checkRows(link, sql, assignments),
    async transact(work) {
      await work();
      await query('commit');
    },
    async clear() {
      // Postgres then fails if a policy would keep some rows. TRUNCATE would block readers, and show an empty table to older snapshots.
      await query('set local row_security = off');
      await query(`delete from ${sql}`);
    },
    write: (assignments) => writeRows(link, sql, assignments),
    async release() {
      await query('rollback');
    },
  };
}

/** Postgres would cut a longer name off. */
function wholeName(name: string): string {
  if (Buffer.byteLength(name) <= NAME_BYTES_MAX) return quotedName(name);
  throw new ConnectionError('Refused', `the name ${quotedName(name)} is longer than the ${NAME_BYTES_MAX} bytes that Postgres allows`);
}

const definitionSql = ({ name, type }: OutgoingColumn): string => `${wholeName(name)} ${type}`;

async function resolveName(link: PostgresLink, { schema, name }: TableName): Promise<{ schema: string; name: string }> {
  if (schema !== undefined) return { schema, name };
  await link.begin(READ_COMMITTED);
  const existing = `select nspname from pg_class c join pg_namespace n on n.oid = relnamespace where c.oid = to_regclass(${quoted(quotedName(name))})`;
  const [row] = await link.query(`select coalesce((${existing}), current_schema()) as schema`);
  await link.query('rollback');
  if (row!.schema) return { schema: row!.schema, name };
  throw new ConnectionError('Refused', `the role has no default schema; name one, as in public.${name}`);
}

/** @returns the table's oid. It queries pg_class, because the cache of names is not refreshed after waiting for an advisory lock. */
async function findTable(link: PostgresLink, schema: string, name: string): Promise<string | undefined> {
  const [table] = await link.query(
    `select oid, relkind from pg_class where relnamespace = ${quoted(quotedName(schema))}::regnamespace and relname = ${quoted(name)}`,
  );
  if (table && table.relkind !== 'r' && table.relkind !== 'p')
    throw new ConnectionError('Refused', `${name} is not an ordinary or partitioned table, which an export needs`);
  return table?.oid ?? undefined;
}

async function targetColumns(link: PostgresLink, table: string): Promise<TargetColumn[]> {
  const columns = await describeColumns(link, table);
  const declared = await link.query(
    `select format_type(atttypid, atttypmod) as type, collnamespace::regnamespace || '.' || quote_ident(collname) as collation
     from pg_attribute left join pg_collation c on c.oid = attcollation
     where attrelid = ${quoted(table)}::regclass and attnum > 0 and not attisdropped order by attnum`,
  );
  return columns.map(({ name, sourceType }, i) => ({
    name,
    type: declared[i]!.type!,
    baseType: sourceType.replace(/\(.*\)/, ''),
    collation: declared[i]!.collation ?? null,
  }));
}

/** Unlike ON CONFLICT, this needs no unique index. */
async function writeRows({ query }: PostgresLink, table: string, assignments: readonly Assignment[]): Promise<void> {
  const key = assignments.filter(({ isKey }) => isKey);
  const updates = assignments.filter(({ isKey }) => !isKey).map((each) => `${quotedName(each.to.name)} = ${conversionOf(each).sql}`);
  if (key.length > 0 && updates.length > 0)
    await query(`update ${table} t set ${updates.join(', ')} from ${LOADED} s where ${sameKeySql(key)}`);
  await query(
    `insert into ${table} (${assignments.map(({ to }) => quotedName(to.name)).join(', ')}) overriding system value
     select ${assignments.map((each) => conversionOf(each).sql).join(', ')} from ${LOADED} s
     ${key.length > 0 ? `where not exists (select from ${table} t where ${sameKeySql(key)})` : ''}`,
  );
}
