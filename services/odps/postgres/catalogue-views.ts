import { quoted } from '../../datasets/client.ts';
import { DEFAULT_SCHEMA, searchOrder, TEMPORARY_SCHEMA } from '../core/table-name.ts';
import { raiseSql } from './duckdb-statement.ts';
import { searchedSchemas } from './known-settings.ts';
import { POSTGRES_TYPES } from './postgres-types.ts';

/**
 * Emulates the parts of Postgres' catalogue that clients query when they connect or list tables, as views and macros over a few base tables
 * (`own_…`). They are created on demand in a separate DuckDB, where they shadow DuckDB's own views for unqualified names.
 */

const DISPLAY_NAMES: Readonly<Record<string, string>> = {
  bool: 'boolean',
  int2: 'smallint',
  int4: 'integer',
  int8: 'bigint',
  float4: 'real',
  float8: 'double precision',
  varchar: 'character varying',
  bpchar: 'character',
  time: 'time without time zone',
  timetz: 'time with time zone',
  timestamp: 'timestamp without time zone',
  timestamptz: 'timestamp with time zone',
  char: '"char"',
};
const displayName = (name: string): string => (name.startsWith('_') ? `${displayName(name.slice(1))}[]` : (DISPLAY_NAMES[name] ?? name));

/** Postgres names some input and output functions with an underscore, and some without. ADBC recognises types by these names. */
const functionPrefix = (name: string): string =>
  name.startsWith('_') ? 'array_' : /^(json|date|time|interval|numeric|uuid)/.test(name) ? `${name}_` : name;

const typeNames = POSTGRES_TYPES.map(({ oid, name }) => `${oid}: ${quoted(displayName(name))}`);
const typeRows = POSTGRES_TYPES.map(({ oid, name, bytes, arrayOid, category, item }) => {
  return `(${[oid, quoted(name), bytes, item?.oid ?? 0, arrayOid, quoted(category), quoted(functionPrefix(name))].join(', ')})`;
});

/** The base tables of the views, filled with the SQL engine's tables, columns and schemas. */
export const CREATE_BASE_TABLES = `create table own_tables
    (oid bigint, schema varchar, name varchar, columns integer, rows bigint, bytes bigint, owner varchar, comment varchar, is_view boolean, is_writable boolean);
  create table own_columns (relation bigint, name varchar, number integer, type bigint, modifier integer, comment varchar, is_required boolean, default_sql varchar);
  create table own_dependencies (view_oid bigint, relation bigint);
  create table own_schemas (oid bigint, name varchar, owner varchar)`;
const DEFAULT_SCHEMA_OID = 2200;

/** Oids of the catalogue's own tables, which clients look up to find comments. */
const CATALOGUE_OIDS = {
  pg_type: 1247,
  pg_proc: 1255,
  pg_class: 1259,
  pg_database: 1262,
  pg_constraint: 2606,
  pg_namespace: 2615,
  pg_rewrite: 2618,
} as const;
/** Oid of `array_recv`, by which Npgsql recognises array types. */
const ARRAY_RECV = 2400;

const VIEWS: Readonly<Record<string, string>> = {
  pg_namespace: `select * from (values (11, 'pg_catalog', 10, null::varchar, 0), (${DEFAULT_SCHEMA_OID}, '${DEFAULT_SCHEMA}', 10, null, 0), (13000, 'information_schema', 10, null, 0))
    schemas(oid, nspname, nspowner, nspacl, xmin)
    union all select oid, name, role_of(owner), null, 0 from own_schemas`,
  pg_class: `select oid, name as relname, coalesce((select min(s.oid) from own_schemas s where s.name = own_tables.schema), ${DEFAULT_SCHEMA_OID}) as relnamespace, 0 as reltype, 0 as reloftype, role_of(owner) as relowner, 2 as relam, oid as relfilenode,
      0 as reltablespace, ceil(bytes / 8192)::integer as relpages, rows::float as reltuples, 0 as relallvisible, 0 as reltoastrelid, false as relhasindex, false as relisshared,
      if(schema = '${TEMPORARY_SCHEMA}', 't', 'p') as relpersistence, if(is_view, 'v', 'r') as relkind, columns as relnatts, 0 as relchecks, false as relhasrules, false as relhastriggers, false as relhassubclass,
      false as relrowsecurity, false as relforcerowsecurity, true as relispopulated, 'd' as relreplident, false as relispartition, 0 as relrewrite,
      0 as relfrozenxid, 0 as relminmxid, null::varchar as relacl, null::varchar[] as reloptions, null::varchar as relpartbound, 0 as xmin, false as relhasoids
    from own_tables`,
  pg_attribute: `select relation as attrelid, name as attname, type as atttypid, -1 as attstattarget, -1 as attlen, number as attnum, 0 as attndims,
      -1 as attcacheoff, modifier as atttypmod, false as attbyval, 'i' as attalign, 'p' as attstorage, '' as attcompression, is_required as attnotnull,
      default_sql is not null as atthasdef, false as atthasmissing, '' as attidentity, '' as attgenerated, false as attisdropped, true as attislocal, 0 as attinhcount,
      case when type in (25, 1009) then 100 else 0 end as attcollation, null::varchar as attacl, null::varchar[] as attoptions,
      null::varchar[] as attfdwoptions, null::varchar as attmissingval
    from own_columns`,
  pg_type: `select oid, typname, 11 as typnamespace, 10 as typowner, typlen, typlen between 1 and 8 as typbyval, 'b' as typtype, typcategory,
      false as typispreferred, true as typisdefined, ',' as typdelim, 0 as typrelid, typelem, typarray, prefix || 'in' as typinput, prefix || 'out' as typoutput,
      prefix || 'recv' as typreceive, prefix || 'send' as typsend, 'i' as typalign, 'p' as typstorage, false as typnotnull, 0 as typbasetype, -1 as typtypmod,
      0 as typndims, case when typcategory = 'S' or typelem in (25, 1042, 1043) then 100 else 0 end as typcollation, null::varchar as typdefault, null::varchar as typacl, 0 as typsubscript, 0 as xmin
    from (values ${typeRows.join(', ')}) types(oid, typname, typlen, typelem, typarray, typcategory, prefix)`,
  pg_database: `select 5 as oid, current_database() as datname, 10 as datdba, 6 as encoding, 'C' as datcollate, 'C' as datctype, 'c' as datlocprovider,
      null::varchar as daticulocale, null::varchar as datcollversion, false as datistemplate, true as datallowconn, -1 as datconnlimit, 1663 as dattablespace,
      null::varchar as datacl, 0 as xmin`,
  pg_roles: `select distinct role_of(owner) as oid, owner as rolname, false as rolsuper, true as rolinherit, false as rolcreaterole, false as rolcreatedb, true as rolcanlogin,
      false as rolreplication, false as rolbypassrls, -1 as rolconnlimit, null::varchar as rolpassword, null::timestamptz as rolvaliduntil, null::varchar[] as rolconfig
    from (select current_user as owner union select owner from own_tables union select owner from own_schemas)`,
  pg_user:
    'select rolname as usename, oid as usesysid, false as usecreatedb, false as usesuper, false as userepl, false as usebypassrls from pg_roles',
  pg_authid: 'select * from pg_roles',
  pg_tables: `select schema as schemaname, name as tablename, owner as tableowner, null::varchar as tablespace, false as hasindexes,
      false as hasrules, false as hastriggers, false as rowsecurity from own_tables where not is_view`,
  pg_views: `select schema as schemaname, name as viewname, owner as viewowner, null::varchar as definition from own_tables where is_view`,
  pg_stat_user_tables: `select oid as relid, schema as schemaname, name as relname, rows as n_live_tup, 0 as n_dead_tup from own_tables where not is_view`,
  pg_description: `select oid as objoid, ${CATALOGUE_OIDS.pg_class} as classoid, 0 as objsubid, comment as description from own_tables where comment is not null
    union all select relation, ${CATALOGUE_OIDS.pg_class}, number, comment from own_columns where comment is not null`,
  pg_attrdef:
    'select 0 as oid, relation as adrelid, number as adnum, default_sql as adbin, default_sql as adsrc from own_columns where default_sql is not null',
  // A view depends on tables through its rule, which has the view's own oid here. dbt reads this to know what `drop … cascade` removes.
  pg_rewrite: `select oid, '_RETURN' as rulename, oid as ev_class, '1' as ev_type, 'O' as ev_enabled, true as is_instead, '' as ev_qual, '' as ev_action
    from own_tables where is_view`,
  pg_depend: `select ${CATALOGUE_OIDS.pg_rewrite} as classid, objid, 0 as objsubid, ${CATALOGUE_OIDS.pg_class} as refclassid, refobjid, 0 as refobjsubid, deptype
    from (select *, 'n' from own_dependencies union all select oid, oid, 'i' from own_tables where is_view) links(objid, refobjid, deptype)`,
  pg_tablespace: `select 1663 as oid, 'pg_default' as spcname, 10 as spcowner, null::varchar as spcacl, null::varchar[] as spcoptions`,
  pg_proc: `select ${ARRAY_RECV} as oid, 'array_recv' as proname, 11 as pronamespace, 10 as proowner, 12 as prolang, 1 as procost, 0 as prorows, 0 as provariadic,
      0 as prosupport, 'f' as prokind, false as prosecdef, false as proleakproof, true as proisstrict, false as proretset, 's' as provolatile, 's' as proparallel,
      0 as pronargs, 0 as pronargdefaults, 2277 as prorettype, []::bigint[] as proargtypes, null::bigint[] as proallargtypes, null::varchar[] as proargmodes,
      null::varchar[] as proargnames, null::varchar as proargdefaults, 'array_recv' as prosrc, null::varchar as probin, null::varchar as proacl`,
  pg_am: `select * from (values (2, 'heap', 't', '')) am(oid, amname, amtype, amhandler)`,
  information_schema_schemata: `select current_database() as catalog_name, nspname as schema_name, current_user as schema_owner from pg_namespace`,
  information_schema_tables: `select current_database() as table_catalog, nspname as table_schema, relname as table_name,
      case relkind when 'v' then 'VIEW' else 'BASE TABLE' end as table_type,
      if(has_table_privilege(pg_class.oid, 'insert'), 'YES', 'NO') as is_insertable_into
    from pg_class join pg_namespace on pg_namespace.oid = relnamespace`,
  information_schema_views: `select current_database() as table_catalog, schema as table_schema, name as table_name, null::varchar as view_definition
    from own_tables where is_view`,
  information_schema_table_privileges: `select owner as grantor, current_user as grantee, current_database() as table_catalog, schema as table_schema,
      name as table_name, privilege_type, 'NO' as is_grantable, 'NO' as with_hierarchy
    from own_tables, (values ('SELECT'), ('INSERT'), ('DELETE'), ('UPDATE')) privileges(privilege_type) where has_table_privilege(oid, privilege_type)`,
  information_schema_columns: `select current_database() as table_catalog, schema as table_schema, t.name as table_name, c.name as column_name,
      c.number as ordinal_position, default_sql as column_default, if(is_required, 'NO', 'YES') as is_nullable,
      case when typcategory = 'A' then 'ARRAY' else format_type(c.type, null) end as data_type, null::integer as character_maximum_length,
      case when c.type = 1700 and modifier > 0 then (modifier - 4) >> 16 end as numeric_precision,
      case when c.type = 1700 and modifier > 0 then (modifier - 4) & 65535 end as numeric_scale, null::integer as datetime_precision,
      typname as udt_name, 'pg_catalog' as udt_schema, 'NO' as is_identity, 'NEVER' as is_generated, 'YES' as is_updatable
    from own_columns c join own_tables t on t.oid = c.relation join pg_type on pg_type.oid = c.type`,
};

/** The always-empty catalogue tables, with their column names. A column that ends in `id` or `#` is a number, `?` a boolean, `[]` a list of numbers. */
const EMPTY_TABLES: Readonly<Record<string, string>> = {
  pg_index: `indexrelid indrelid indnatts# indnkeyatts# indisunique? indisprimary? indisexclusion? indimmediate? indisclustered? indisvalid? indcheckxmin? indisready?
    indislive? indisreplident? indnullsnotdistinct? indkey[] indcollation[] indclass[] indoption[] indexprs indpred`,
  pg_constraint: `oid conname connamespace# contype condeferrable? condeferred? convalidated? conrelid contypid conindid conparentid confrelid confupdtype confdeltype
    confmatchtype conislocal? coninhcount# connoinherit? conkey[] confkey[] conbin`,
  pg_inherits: 'inhrelid inhparent# inhseqno# inhdetachpending?',
  pg_partitioned_table: 'partrelid partstrat partnatts# partdefid partattrs[] partclass[] partcollation[] partexprs',
  pg_trigger:
    'oid tgrelid tgparentid tgname tgfoid tgtype# tgenabled tgisinternal? tgconstrrelid tgconstrindid tgconstraint# tgdeferrable? tginitdeferred?',
  pg_shdescription: 'objoid classoid description',
  pg_collation: 'oid collname collnamespace# collowner# collprovider collisdeterministic? collencoding# collcollate collctype',
  pg_enum: 'oid enumtypid enumsortorder# enumlabel',
  pg_range: 'rngtypid rngsubtype# rngmultitypid rngcollation#',
  pg_policy: 'oid polname polrelid polcmd polpermissive? polroles[] polqual polwithcheck',
  pg_statistic_ext: 'oid stxrelid stxname stxnamespace# stxowner# stxstattarget# stxkeys[] stxkind[] stxexprs',
  pg_publication: 'oid pubname pubowner# puballtables? pubinsert? pubupdate? pubdelete? pubtruncate? pubviaroot?',
  pg_publication_rel: 'oid prpubid prrelid prqual prattrs[]',
  pg_publication_namespace: 'oid pnpubid pnnspid',
  pg_foreign_table: 'ftrelid ftserver# ftoptions',
  pg_foreign_server: 'oid srvname srvowner# srvfdw# srvtype srvversion srvacl srvoptions',
  pg_foreign_data_wrapper: 'oid fdwname fdwowner# fdwhandler# fdwvalidator# fdwacl fdwoptions',
  pg_sequence: 'seqrelid seqtypid seqstart# seqincrement# seqmax# seqmin# seqcache# seqcycle?',
  pg_extension: 'oid extname extowner# extnamespace# extrelocatable? extversion extconfig[] extcondition',
  pg_available_extensions: 'name default_version installed_version comment',
  pg_conversion: 'oid conname connamespace# conowner# conforencoding# contoencoding# conproc# condefault?',
  pg_policies: 'schemaname tablename policyname permissive roles cmd qual with_check',
  pg_user_mappings: 'umid srvid srvname umuser# usename umoptions',
  pg_largeobject_metadata: 'oid lomowner# lomacl',
  pg_ts_config: 'oid cfgname cfgnamespace# cfgowner# cfgparser#',
  pg_ts_dict: 'oid dictname dictnamespace# dictowner# dicttemplate# dictinitoption',
  pg_event_trigger: 'oid evtname evtevent evtowner# evtfoid evtenabled evttags',
  pg_auth_members: 'roleid member# grantor# admin_option?',
  pg_matviews: 'schemaname matviewname matviewowner tablespace hasindexes? ispopulated? definition',
  pg_indexes: 'schemaname tablename indexname tablespace indexdef',
  pg_opclass: 'oid opcname opcmethod# opcnamespace# opcowner# opcfamily# opcintype# opcdefault? opckeytype#',
  pg_operator: 'oid oprname oprnamespace# oprowner# oprkind oprleft# oprright# oprresult# oprcode#',
  pg_aggregate: 'aggfnoid aggkind aggnumdirectargs#',
  pg_cast: 'oid castsource# casttarget# castfunc# castcontext castmethod',
  pg_default_acl: 'oid defaclrole# defaclnamespace# defaclobjtype defaclacl',
  pg_db_role_setting: 'setdatabase# setrole# setconfig',
  pg_language: 'oid lanname lanowner# lanispl? lanpltrusted?',
  pg_locks: 'locktype database# relation# pid# mode granted?',
  pg_stat_activity:
    'datid datname pid# usesysid usename application_name client_addr state query backend_start xact_start query_start state_change wait_event',
  information_schema_table_constraints:
    'constraint_catalog constraint_schema constraint_name table_catalog table_schema table_name constraint_type',
  information_schema_key_column_usage: `constraint_catalog constraint_schema constraint_name table_catalog table_schema table_name column_name ordinal_position#
    position_in_unique_constraint#`,
  information_schema_constraint_column_usage:
    'table_catalog table_schema table_name column_name constraint_catalog constraint_schema constraint_name',
  information_schema_referential_constraints:
    'constraint_catalog constraint_schema constraint_name unique_constraint_schema unique_constraint_name',
  information_schema_routines:
    'specific_catalog specific_schema specific_name routine_catalog routine_schema routine_name routine_type data_type',
  information_schema_triggers:
    'trigger_catalog trigger_schema trigger_name event_manipulation event_object_schema event_object_table action_statement',
};

function emptyView(columns: string): string {
  const selected = columns.split(/\s+/).map((column) => {
    const [, name, mark] = /^(\w+?)([#?]|\[\])?$/.exec(column)!;
    const byMark = { '#': 'bigint', '?': 'boolean', '[]': 'bigint[]' }[mark ?? ''];
    return `null::${byMark ?? (/(oid|id)$/.test(name!) ? 'bigint' : 'varchar')} as "${name}"`;
  });
  return `select ${selected.join(', ')} where false`;
}

/** Macro bodies for functions whose `relation` argument is a table's oid or name. */
const SIZE = '(select coalesce(min(bytes), 0)::bigint from own_tables t where t.oid = to_regclass(relation))';
const MAY_USE = `(lower(privilege) = 'select' or (select coalesce(bool_or(is_writable), false) from own_tables t where t.oid = to_regclass(relation)))`;
const COMMENT = '(select min(t.comment) from own_tables t where t.oid = object_oid)';

/** The parameters and body of each macro, by name. */
const MACROS: Readonly<Record<string, string>> = {
  format_type: `(type_oid, modifier) as case when type_oid is not null then coalesce(map {${typeNames.join(', ')}}[type_oid::integer], '???') ||
    case when type_oid = 1700 and modifier > 4 then '(' || ((modifier - 4) >> 16) || ',' || ((modifier - 4) & 65535) || ')' else '' end end`,
  // The `to_reg…` macros accept a name or an oid.
  to_regclass: `(given) as coalesce(try_cast(given as bigint),
    (select arg_min(oid, list_position(schemas_for(given::varchar), lower(schema))) from own_tables where lower(name) = lower(last_name(given::varchar))),
    map {${Object.entries(CATALOGUE_OIDS).map(([name, oid]) => `'${name}': ${oid}`)}}[last_name(given::varchar)])`,
  // The last part of a qualified name: `a.b` for `"public"."a.b"`.
  last_name: `(path) as replace(trim(regexp_extract(path, '("([^"]|"")*"|[^."]*)$'), '"'), '""', '"')`,
  schemas_for: `(path) as if(schema_in(path) = '', searched_schemas(), [schema_in(path)])`,
  schema_in: `(path) as lower(last_name(regexp_replace(path, '( *\\. *)?("([^"]|"")*"|[^."]*)$', '')))`,
  // The oids of other roles only need to be distinct.
  role_of: '(role) as if(role = current_user, 10, 16384 + (hash(role) % 1000000000)::bigint)',
  to_regtype: `(given) as coalesce(try_cast(given as bigint),
    (select min(t.oid) from pg_type t where t.typname = given::varchar or format_type(t.oid, null) = given::varchar))`,
  to_regnamespace: `(given) as coalesce(try_cast(given as bigint), (select min(n.oid) from pg_namespace n where n.nspname = given::varchar))`,
  // Accepts only a setting's current value. asyncpg calls it to turn off `jit`, which is already off.
  set_config: `(setting, new_value, is_local) as case when current_setting(setting) = new_value then new_value
    else ${raiseSql('featureNotSupported', "set_config can't change a setting here: use set or set local")} end`,
  is_item: '(item, list) as coalesce(list_contains(list, item), false)',
  // Clients use this function to number the columns of keys. Tables here have no keys.
  information_schema__pg_expandarray: '(list) as {x: null::bigint, n: null::bigint}',
  array_lower: '(list, dimension) as case when len(list) > 0 then 1 end',
  array_upper: '(list, dimension) as case when len(list) > 0 then len(list) end',
  // DuckDB's own `format` uses different placeholders.
  pg_format: `(pattern, a) as format_part(pattern, 1, a) || format_part(pattern, 2, ''),
    (pattern, a, b) as format_part(pattern, 1, a) || format_part(pattern, 2, b) || format_part(pattern, 3, '')`,
  format_part: `(pattern, place, given) as coalesce(string_split_regex(pattern, '%[sI]')[place], '') ||
    if(regexp_extract_all(pattern, '%[sI]')[place] = '%I', quote_ident(given), given)`,
  quote_ident: `(name) as case when regexp_full_match(name, '[a-z_][a-z0-9_$]*') then name else '"' || replace(name, '"', '""') || '"' end`,
  parse_ident: `(name) as string_split(replace(name, '"', ''), '.')`,
  // Only the table function. DuckDB already has the scalar function that returns a list.
  string_to_array: '(given, separator) as table select string_split(given, separator) as list',
  pg_get_userbyid: '(role) as (select min(rolname) from pg_roles r where r.oid = role)',
  pg_table_is_visible: `(relation) as not list_contains((select coalesce(list(t.oid), []) from (from own_tables
    qualify oid is distinct from arg_min(oid, list_position(searched_schemas(), lower(schema))) over (partition by lower(name))) t), relation)`,
  pg_tablespace_location: `(tablespace) as ''`,
  pg_char_to_encoding: '(name) as 6',
  pg_statistics_obj_is_visible: '(statistics) as true',
  pg_type_is_visible: '(type_oid) as true',
  pg_function_is_visible: '(function_oid) as true',
  pg_get_expr: '(expression, relation) as expression, (expression, relation, pretty) as expression',
  pg_get_indexdef: '(index_oid) as null::varchar, (index_oid, index_column, pretty) as null::varchar',
  pg_get_constraintdef: '(constraint_oid) as null::varchar, (constraint_oid, pretty) as null::varchar',
  pg_get_viewdef: '(relation) as null::varchar, (relation, pretty) as null::varchar',
  pg_get_partkeydef: '(relation) as null::varchar',
  pg_get_statisticsobjdef_columns: '(statistics) as null::varchar',
  pg_get_serial_sequence: '(relation, column_name) as null::varchar',
  pg_get_function_identity_arguments: `(function_oid) as ''`,
  pg_get_function_result: '(function_oid) as null::varchar',
  pg_get_function_arguments: '(function_oid) as null::varchar',
  pg_get_functiondef: '(function_oid) as null::varchar',
  pg_get_triggerdef: '(trigger_oid) as null::varchar, (trigger_oid, pretty) as null::varchar',
  pg_get_ruledef: '(rule_oid) as null::varchar, (rule_oid, pretty) as null::varchar',
  pg_relation_is_publishable: '(relation) as false',
  pg_encoding_to_char: `(encoding) as 'UTF8'`,
  pg_is_in_recovery: '() as false',
  pg_backend_pid: '() as 0',
  pg_stat_get_numscans: '(relation) as 0::bigint',
  pg_relation_size: `(relation) as ${SIZE}, (relation, fork) as ${SIZE}`,
  pg_table_size: `(relation) as ${SIZE}`,
  pg_total_relation_size: `(relation) as ${SIZE}`,
  pg_database_size: '(database) as (select coalesce(sum(bytes), 0)::bigint from own_tables)',
  pg_advisory_unlock_all: '() as null::varchar',
  pg_listening_channels: '() as table select null::varchar as channel where false',
  pg_get_keywords: `() as table select keyword_name as word, 'U' as catcode, '' as catdesc from duckdb_keywords()`,
  obj_description: `(object_oid) as ${COMMENT}, (object_oid, catalogue) as ${COMMENT}`,
  shobj_description: '(object_oid, catalogue) as null::varchar',
  col_description:
    '(table_oid, place) as (select min(comment) from own_columns where relation = to_regclass(table_oid) and number = place)',
  has_table_privilege: `(relation, privilege) as ${MAY_USE}, (role, relation, privilege) as ${MAY_USE}`,
  has_schema_privilege: '(schema, privilege) as true, (role, schema, privilege) as true',
  has_database_privilege: '(database, privilege) as true, (role, database, privilege) as true',
  has_column_privilege: `(relation, column_name, privilege) as ${MAY_USE}, (role, relation, column_name, privilege) as ${MAY_USE}`,
  has_any_column_privilege: `(relation, privilege) as ${MAY_USE}, (role, relation, privilege) as ${MAY_USE}`,
};

const existingSchemas = (path: readonly string[]): string => `(select coalesce(list(nspname order by place), [])
  from (select nspname, list_position([${path.map(quoted)}]::varchar[], lower(nspname)) as place from pg_namespace) where place > 0)`;

/** What `select current_user` and the like return for this connection. */
export interface ConnectionInfo {
  readonly user: string;
  readonly database: string;
  readonly version: string;
  readonly settings: readonly (readonly [name: string, value: string])[];
}

/** The statements that create all views and macros, by name. */
export function catalogueDefinitions({ user, database, version, settings }: ConnectionInfo): Map<string, string> {
  const role = `() as ${quoted(user)}`;
  const settingRows = settings.map(([name, value]) => `(${quoted(name)}, ${quoted(value)})`).join(', ');
  const settingMap = settings.map(([name, value]) => `${quoted(name.toLowerCase())}: ${quoted(value)}`).join(', ');
  // Settings are looked up in a map, not a view: clients call `current_setting` in arguments of table functions, where DuckDB refuses subqueries.
  const settingOf = `map {${settingMap}}[lower(given)]`;
  const path = searchedSchemas(settings.find(([name]) => name === 'search_path')?.[1] ?? DEFAULT_SCHEMA);
  const macros = {
    ...MACROS,
    current_user: role,
    session_user: role,
    current_role: role,
    current_database: `() as ${quoted(database)}`,
    current_catalog: `() as ${quoted(database)}`,
    searched_schemas: `() as [${(searchOrder(path)).map(quoted)}]`,
    current_schema: '() as current_schemas(false)[1]',
    // Clients call this when they connect. The default path needs no lookup of which schemas exist.
    current_schemas: `(implicit) as ${String(path) === DEFAULT_SCHEMA ? `['${DEFAULT_SCHEMA}']` : existingSchemas(path)}`,
    version: `() as ${quoted(version)}`,
    current_setting: `(given) as ${settingOf}, (given, missing_ok) as ${settingOf}`,
  };
  const views = {
    ...VIEWS,
    ...Object.fromEntries(Object.entries(EMPTY_TABLES).map(([name, columns]) => [name, emptyView(columns)])),
    pg_settings: `select name, setting, null::varchar as unit, '' as category, '' as short_desc, 'user' as context, 'string' as vartype, 'default' as source
      from (values ${settingRows}) settings(name, setting)`,
  };
  return new Map([
    ...Object.entries(views).map(([name, query]) => [name, `create or replace temp view ${name} as ${query}`] as const),
    ...Object.entries(macros).map(([name, body]) => [name, `create or replace temp macro ${name}${body}`] as const),
  ]);
}
