/** What the catalogue says about the tables behind a source. */
import { quoted } from '../../base/sql-quote.ts';
import type { PostgresLink } from './link.ts';

export const FIRST_USER_OID = 16_384;
/** Older versions scan the whole table for a range of blocks. */
export const TID_RANGE_VERSION = 140_000;

/**
 * Whether other sessions may read from this one's snapshot. After a transaction with more than 64 savepoints, a standby exports its snapshots without
 * the open transactions, so a session that imports one sees them commit. No query reveals that state.
 */
export const MAY_SHARE_SQL = 'not pg_is_in_recovery()';

export const DATABASE_ID_SQL = '(select oid from pg_database where datname = current_database())';

/** Defines `tree`, the ids of a table and of all its partitions and children. */
export const tableTreeSql = (table: string): string =>
  `with recursive tree (id) as (select ${quoted(table)}::regclass::oid union select inhrelid from pg_inherits join tree on inhparent = id)`;

/** The sizes are 0 unless the table can be read in ranges of blocks. A policy of row security might decide differently in each session. */
export async function measureTable(link: PostgresLink, table: string): Promise<{ bytes: number; blocks: number }> {
  const [row] = await link.query(
    `${tableTreeSql(table)}
     select sum(pg_relation_size(id)) as bytes,
       max(pg_relation_size(id)) / current_setting('block_size')::int as blocks,
       bool_and(relkind = 'p' or coalesce(amname = 'heap', false)) and has_table_privilege(${quoted(table)}, 'select')
         and ${MAY_SHARE_SQL} and not row_security_active(${quoted(table)})
         and current_setting('server_version_num')::int >= ${TID_RANGE_VERSION} as is_divisible
     from tree join pg_class c on c.oid = id left join pg_am on pg_am.oid = relam`,
  );
  const { bytes, blocks, is_divisible } = row!;
  // TimescaleDB refuses to plan this for a table with compressed chunks.
  const isDivisible = is_divisible === 't' && (await link.accepts(`select ctid >= '(0,0)' from ${table} limit 0`));
  return isDivisible ? { bytes: Number(bytes), blocks: Number(blocks) } : { bytes: 0, blocks: 0 };
}

interface LockedTables {
  /** As the text of an array. */
  ids: string;
  hash: string;
  /** One was created, renamed or rewritten after the snapshot. */
  isChanged: boolean;
  /** One gets its rows from elsewhere, with the times that they have there. */
  isCopy: boolean;
}

/** The tables that this transaction has used. A query sees pg_class as of the snapshot, while functions see the present. */
export async function lockedTables(link: PostgresLink): Promise<LockedTables> {
  const [row] = await link.query(
    `select md5(coalesce(array_agg(distinct relation order by relation)::text, '')) as hash, array_agg(distinct relation) as ids,
       bool_or(c.oid is null or relfilenode <> pg_relation_filenode(relation) or relname <> all (parse_ident(relation::regclass::text))) as is_changed,
       pg_is_in_recovery() or bool_or(relkind in ('f', 'm') or relation in (select srrelid from pg_subscription_rel)) as is_copy
     from pg_locks left join pg_class c on c.oid = relation
     where pid = pg_backend_pid() and locktype = 'relation' and relation >= ${FIRST_USER_OID}
       and (pg_identify_object('pg_class'::regclass, relation, 0)).type not in ('index', 'toast table')`,
  );
  return { ids: row!.ids ?? '{}', hash: row!.hash!, isChanged: row!.is_changed === 't', isCopy: row!.is_copy === 't' };
}
