/** What decides which rows a source shows. Planning it has locked its tables and views, and pg_depend leads from these to functions. */
import { ignoreCodes } from '../../base/errors.ts';
import { quoted } from '../../base/sql-quote.ts';
import type { TextRow } from '../database-socket.ts';
import { type SourceFacts, shortHash } from '../source-identity.ts';
import type { PostgresLink } from './link.ts';
import { DATABASE_ID_SQL, FIRST_USER_OID } from './source-tables.ts';

export interface Partition {
  /** Changes when it is truncated, rewritten or attached again. */
  id: string;
  nameSql: string;
  isEmpty: boolean;
  /** The role sees all its rows without going through its parent. */
  isReadable: boolean;
}

interface Dependencies {
  facts: SourceFacts;
  partitions: Partition[];
  views: string[];
  /** Those that are not immutable. */
  functions: string[];
}

/** Changes with a failover or a point-in-time restore, which may set rows back. Must be called outside a transaction. */
export const findTimeline = (link: PostgresLink): Promise<TextRow[] | undefined> =>
  link.query('select system_identifier, timeline_id from pg_control_system(), pg_control_checkpoint()').catch(ignoreCodes('Refused'));

/** @param ids those of the locked tables and views, as an array's text */
export async function findDependencies(link: PostgresLink, ids: string, query: string, isFiltered: boolean): Promise<Dependencies> {
  const locked = `any (${quoted(ids)}::oid[])`;
  // Each refresh of a materialized view gives it a new file.
  const tables = await link.query(
    `select c.oid, c.oid::regclass as name, case when relkind <> 'm' then relfilenode end as file, ftserver, ftoptions,
       array(select attnum || ' ' || attname from pg_attribute where attrelid = c.oid and attnum > 0 order by attnum) as columns
     from pg_class c left join pg_foreign_table on ftrelid = c.oid
     where c.oid = ${locked} and not exists (select from pg_inherits where inhrelid = c.oid and inhparent = ${locked}) order by 1`,
  );
  const views = await link.query(`select pg_get_viewdef(oid) as text from pg_class where oid = ${locked} and relkind = 'v' order by oid`);
  // Views and policies can read a setting of the application, whose name has a dot.
  const settings = await link.query(
    `select current_user, current_setting('timezone') as zone, array(
       select setting from pg_db_role_setting, unnest(setconfig) as setting
       where setrole in (0, quote_ident(session_user)::regrole::oid) and split_part(setting, '=', 1) like '%.%'
         and setdatabase in (0, ${DATABASE_ID_SQL}) order by setrole, setdatabase, 1)`,
  );
  const definitions = await findDefinitions(link, locked, query, isFiltered);
  const labels = await findLabels(link, locked);
  // A copy of a database has the same oids and files in it.
  const database = await link.query(`select ${DATABASE_ID_SQL}`);
  return {
    facts: { database, tables, settings, definitions, labels, policies: isFiltered && (await findPolicies(link, locked)) },
    partitions: await findPartitions(link, locked),
    views: views.map(({ text }) => text!),
    functions: definitions.flatMap(({ mutable_function }) => mutable_function ?? []),
  };
}

/** Renaming a label changes values without an update. Enums also count within arrays, domains, ranges and composite types. */
const findLabels = (link: PostgresLink, locked: string): Promise<TextRow[]> =>
  link.query(
    `with recursive types (id) as (
       select atttypid from pg_attribute where attrelid = ${locked}
       union select part.* from types join pg_type t on t.oid = id, lateral (
         select typelem union all select typbasetype
         union all select rngsubtype from pg_range where rngtypid = id
         union all select atttypid from pg_attribute where attrelid = typrelid) as part)
     select e.oid, enumlabel from types join pg_enum e on enumtypid = id order by 1`,
  );

/** The server doesn't record the calls in a query or in a function's text, so each function that these name counts. */
function findDefinitions(link: PostgresLink, locked: string, query: string, isFiltered: boolean): Promise<TextRow[]> {
  const namedIn = (text: string): string =>
    `select tableoid, oid from pg_proc where oid >= ${FIRST_USER_OID} and strpos(lower(${text}), lower(proname::text collate "default")) > 0`;
  return link.query(
    `with recursive used (class, id) as (
       select tableoid, oid from pg_class where oid = ${locked} and relkind in ('v', 'm')
       union select tableoid, oid from pg_policy where ${isFiltered} and polrelid = ${locked}
       union ${namedIn(quoted(query))}
       union select next.* from used, lateral (
         select tableoid, oid from pg_rewrite where class = 'pg_class'::regclass and ev_class = id and ev_type = '1'
         union all select refclassid, refobjid from pg_depend where classid = class and objid = id
         union all select called.* from pg_proc caller, lateral (${namedIn('caller.prosrc collate "default"')}) as called
           where class = caller.tableoid and caller.oid = id) as next)
     select ev_action::text as text, null::name as mutable_function from used join pg_rewrite r on (r.tableoid, r.oid) = (class, id)
     union all select pg_get_functiondef(p.oid), case when provolatile <> 'i' then proname end
       from used join pg_proc p on (p.tableoid, p.oid) = (class, id)
       where not exists (select from pg_aggregate where aggfnoid = p.oid)
     order by 1`,
  );
}

/** Below a view, the policies are those for its owner, unless it has the option security_invoker. */
const findPolicies = (link: PostgresLink, locked: string): Promise<TextRow[]> =>
  link.query(
    `with readers (id, view, options) as (
       select quote_ident(current_user)::regrole::oid, 0::oid, null::text[]
       union all select relowner, oid, reloptions from pg_class where oid = ${locked} and relkind = 'v')
     select readers.*, c.oid, rolsuper or rolbypassrls or (pg_has_role(id, relowner, 'usage') and not relforcerowsecurity) as bypasses,
       array(select polpermissive::text || pg_get_expr(polqual, polrelid) from pg_policy where polrelid = c.oid and polcmd in ('r', '*')
         and exists (select from unnest(polroles) as role where role = 0 or pg_has_role(id, role, 'usage')) order by 1) as policies
     from readers join pg_roles r on r.oid = id, pg_class c where c.oid = ${locked} and relrowsecurity order by view, c.oid`,
  );

/** Attaching a partition that has partitions of its own changes the ids of all these. */
async function findPartitions(link: PostgresLink, locked: string): Promise<Partition[]> {
  const rows = await link.query(
    `with recursive links (id, parent, attached) as (
       select inhrelid, inhparent, xmin::text from pg_inherits where inhrelid = ${locked} and inhparent = ${locked}
       union all select id, inhparent, i.xmin::text from links join pg_inherits i on inhrelid = parent)
     select concat_ws(' ', id, relfilenode, attached) as id, id::regclass as name, relkind <> 'f' and pg_relation_size(id) = 0 as is_empty,
       has_schema_privilege(relnamespace, 'usage') and has_table_privilege(id, 'select') and not row_security_active(id) as is_readable
     from (select id, array_agg(attached order by parent) as attached from links group by id) as partitions
     join pg_class c on c.oid = id order by c.oid`,
  );
  return rows.map(({ id, name, is_empty, is_readable }) => ({
    id: shortHash(id),
    nameSql: name!,
    isEmpty: is_empty === 't',
    isReadable: is_readable === 't',
  }));
}
