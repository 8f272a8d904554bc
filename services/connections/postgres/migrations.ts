/**
 * Tells whether a migration has changed a table since a mirror's snapshot.
 *
 * The snapshot still shows the old rows of the catalogue, and their `xmax` names the transaction that has replaced them. A `grant` or a concurrent
 * refresh also replaces a relation's row, but changes no definition. So that row is compared with the present, which functions and the parser see.
 */
import { ignoreCodes } from '../../base/errors.ts';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { tableSql } from '../core/database-names.ts';
import type { PostgresLink } from './link.ts';
import { BASE_TYPE_SQL, type PostgresTable } from './mirror-catalogue.ts';
import { FIRST_USER_OID } from './source-tables.ts';

/** `age` counts back from one id for the whole transaction, modulo 2^32. */
export const ageSql = (transaction: string): string => `(select age('${BigInt.asUintN(32, BigInt(transaction))}'::xid))`;

/** A relation whose rows in the catalogue were replaced. `columns` are its names and types in the snapshot. */
interface Replaced {
  name: string;
  columns: string;
}

/** @param oldest the oldest transaction that was open in the snapshot */
export async function isMigrated(link: PostgresLink, oldest: string, table: PostgresTable): Promise<boolean> {
  const [row] = await link.query(changesSql(oldest, table));
  if (row!.is_migrated === 't') return true;
  for (const { name, columns } of JSON.parse(row!.replaced ?? '[]') as Replaced[]) {
    // Parsing needs no privilege on the relation, but one on its schema.
    const fields = await link.describe(`select * from ${name}`).catch(ignoreCodes('Refused'));
    if (fields?.map(({ name, typeId, modifier }) => `${name} ${typeId} ${modifier}`).join() !== columns) return true;
  }
  return false;
}

function changesSql(oldest: string, table: PostgresTable): string {
  const isReplaced = (alias: string): string =>
    `case when age(${alias}.xmax) <= ${ageSql(oldest)}
       then txid_status(${oldest}::bigint + ${ageSql(oldest)} - age(${alias}.xmax)) = 'committed' end`;
  // For the relations below a view, it is unknown whether their policies applied in the snapshot.
  const wasFiltered = `case when c.oid = ${table.oid} then ${table.isFiltered} when not relrowsecurity then false end`;
  const isColumnGrant = `attrelid = ${table.oid} and attacl is not null and attgenerated <> 'v'`;
  return `with used as (select array(select oid from pg_class where relkind not in ('i', 'I', 't') and oid = any (array(
      select relation from pg_locks where pid = pg_backend_pid() and locktype = 'relation' and relation >= ${FIRST_USER_OID}
    ) || '{${[table.oid, ...table.types]}}'::oid[])) as ids),
    replaced as (
      select c.oid, relkind <> 'c' and relfilenode = coalesce(pg_relation_filenode(c.oid), 0)
        and relispartition = exists (select from pg_partition_ancestors(c.oid) where relid <> c.oid)
        and row_security_active(c.oid) is not distinct from ${wasFiltered} as is_same
      from used, pg_class c where c.oid = any (ids)
        and (${isReplaced('c')} or exists (select from pg_attribute a where attrelid = c.oid and ${isReplaced('a')})))
    select to_regclass(${quoted(tableSql(table, quotedName))})::oid is distinct from ${table.oid}
      or exists (select from replaced where not is_same)
      or exists (select from used, lateral (
        select xmax from pg_attribute where attrelid = any (ids) and not (${isColumnGrant})
        union all select xmax from pg_rewrite where ev_class = any (ids)
        union all select xmax from pg_inherits where inhparent = any (ids)
        union all select xmax from pg_policy where polrelid = any (ids)
        union all select xmax from pg_enum where enumtypid = any ('{${table.types}}')) as entry where ${isReplaced('entry')}) as is_migrated,
      (select json_agg(json_build_object('name', oid::regclass::text, 'columns', (
        select string_agg(concat_ws(' ', attname, id, modifier), ',' order by attnum)
        from pg_attribute, lateral (${BASE_TYPE_SQL}) as base where attrelid = replaced.oid and attnum > 0 and not attisdropped))) from replaced) as replaced`;
}
