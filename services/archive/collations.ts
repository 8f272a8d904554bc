/**
 * Keeps indexes correct when a data directory is opened with another version of ICU or the C library, which may sort text differently.
 *
 * Postgres records each collation's version in its catalog, so every copy of the files has that record. On a mismatch Postgres only warns, and keeps
 * using indexes that miss rows. This file rebuilds the affected indexes and records the new versions last. Until then the recorded version is
 * UNKNOWN_VERSION, so any build of Postgres that comes next repeats an interrupted rebuild.
 */
import type postgres from 'postgres';
import { messageOf } from '../base/errors.ts';
import { quantity } from '../base/units.ts';
import { disableTimeouts } from './connect.ts';
import { ArchiveError } from './contract.ts';
import { countRows } from './count-rows.ts';

type Sql = postgres.Sql;
/** Runs `use` as a superuser in a database, with `pg_catalog` as the search path. */
export type InDatabase = <T>(name: string, use: (sql: Sql) => Promise<T>) => Promise<T>;

export interface Collation {
  oid: number;
  /** Quoted where necessary. `"default"` is the database's default collation. */
  name: string;
  recorded: string;
  /** Null if this build lacks the collation's library. */
  actual: string | null;
}

const UNKNOWN_VERSION = 'unknown';
const DEFAULT_OID = 100;
/** Lower OIDs belong to objects created by `initdb`. */
const FIRST_USER_OID = 16_384;

export const hasChanged = ({ recorded, actual }: Collation): boolean => recorded !== actual;

/** The versioned collations that a database uses, except built-in ones (`b`). Function bodies have no recorded dependencies, so are searched. */
export async function collationsInUse(sql: Sql): Promise<Collation[]> {
  const rows = await sql<Collation[]>`
    with bodies as materialized (select prosrc from pg_proc where oid >= ${FIRST_USER_OID} and prosrc ilike '%collate%')
    select oid, oid::regcollation::text as name, collversion as recorded, pg_collation_actual_version(oid) as actual from pg_collation c
    where collversion is not null and collprovider <> 'b' and (
      oid in (select refobjid from pg_depend where refclassid = 'pg_collation'::regclass) or exists (select from bodies where strpos(prosrc, collname) > 0))
    union all
    select ${DEFAULT_OID}::oid, '"default"', datcollversion, pg_database_collation_actual_version(oid) from pg_database
    where datname = current_database() and datcollversion is not null and datlocprovider <> 'b'
    order by 2`;
  return [...rows];
}

/** Marks the versions of these collations as unknown, so that every build of Postgres rebuilds their indexes. */
export async function invalidateCollations(sql: Sql, collations: readonly Pick<Collation, 'name'>[]): Promise<void> {
  for (const { name } of collations)
    if (name === '"default"') await sql`update pg_database set datcollversion = ${UNKNOWN_VERSION} where datname = current_database()`;
    else await sql`update pg_collation set collversion = ${UNKNOWN_VERSION} where oid = to_regcollation(${name})`;
}

/**
 * Rebuilds the indexes of all databases for the collation versions of this Postgres build. Needs exclusive access. `beforeRebuild` runs after a
 * database's changed collations are marked as unknown. @returns how many indexes were rebuilt. Errors: NotPossible.
 */
export async function reindexChangedCollations(inDatabase: InDatabase, beforeRebuild?: () => Promise<void>): Promise<number> {
  const [databases, isOtherBuild] = await inDatabase(
    'postgres',
    async (sql) =>
      [
        // The database `postgres` comes last: if its versions are current, an earlier run finished, and databases that accept no connections
        // (not `isOpen`) can be skipped. A connection limit of -2 marks a half-dropped database.
        await sql`select datname as name, quote_ident(datname) as quoted, datallowconn and datname <> 'template0' as "isOpen"
      from pg_database where datconnlimit <> -2 order by datname = 'postgres', datname`,
        await hasOtherVersions(sql),
      ] as const,
  );
  let rebuilt = 0;
  for (const { name, quoted, isOpen } of databases) {
    if (!isOpen && !isOtherBuild) continue;
    const allow = (is: boolean) => inDatabase('postgres', (sql) => sql.unsafe(`alter database ${quoted} allow_connections ${is}`));
    if (!isOpen) await allow(true);
    try {
      rebuilt += await inDatabase(name, (sql) => adoptCollationsIn(sql, name, beforeRebuild));
    } finally {
      if (!isOpen) await allow(false);
    }
  }
  return rebuilt;
}

async function adoptCollationsIn(sql: Sql, database: string, beforeRebuild?: () => Promise<void>): Promise<number> {
  await disableTimeouts(sql);
  const changed = (await collationsInUse(sql)).filter(hasChanged);
  const lacking = changed.find(({ actual }) => actual === null);
  if (lacking)
    throw new ArchiveError(
      'NotPossible',
      `the database ${database} uses the collation ${lacking.name}, whose library this build of Postgres lacks. Install a build with ICU`,
    );
  let rebuilt = 0;
  if (changed.length > 0) {
    const oids = `{${changed.map(({ oid }) => oid)}}`;
    const names = changed.map(({ name }) => name).join(', ');
    const messagePrefix = `this build of Postgres has another version of the collation ${names}, and in the database ${database}`;
    await assertNoMisplacedRows(sql, oids, messagePrefix);
    await invalidateCollations(sql, changed);
    await beforeRebuild?.();
    // Records, ranges, arrays and JSON compare text with collations that their indexes don't name.
    const affected = sql`indcollation::oid[] && ${oids}::text::oid[] or indexprs is not null or indpred is not null or exists (
        select from pg_opclass o join pg_type t on t.oid = opcintype
        where o.oid = any (indclass) and (t.typname in ('record', 'anyarray', 'anyrange', 'anymultirange') or t.typname = 'jsonb' and opcmethod = (select oid from pg_am where amname = 'btree')))`;
    rebuilt = await rebuild(sql, affected, messagePrefix);
  }
  if (changed.length > 0 || (await hasOtherVersions(sql)))
    await sql.unsafe(`update pg_collation set collversion = pg_collation_actual_version(oid) where collversion <> pg_collation_actual_version(oid);
      update pg_database set datcollversion = pg_database_collation_actual_version(oid)
      where datname = current_database() and datcollversion <> pg_database_collation_actual_version(oid)`);
  return rebuilt;
}

/** Whether the catalog comes from a build with other collation libraries. Of nearly a thousand collations, it checks one per recorded version. */
export async function hasOtherVersions(sql: Sql): Promise<boolean> {
  const found = await sql`select from (select min(oid) as oid, collversion from pg_collation group by collprovider, collversion) samples
    where collversion is not null and collversion <> pg_collation_actual_version(oid)`;
  return found.length > 0;
}

/** Rebuilds indexes that depend on Unicode classes or case, which vary by major version. @returns their number. Errors: NotPossible. */
export async function rebuildForUnicode(sql: Sql, database: string): Promise<number> {
  await disableTimeouts(sql);
  const affected = sql`indexprs is not null or indpred is not null or (0 <> any (indcollation) and ${FIRST_USER_OID} <= any (indclass))`;
  return await rebuild(sql, affected, `this version of Postgres has another version of Unicode, and in the database ${database}`);
}

async function rebuild(sql: Sql, affected: postgres.Fragment, messagePrefix: string): Promise<number> {
  const found = await sql`select indexrelid::regclass::text as name from pg_index join pg_class c on c.oid = indexrelid
    where indexrelid >= ${FIRST_USER_OID} and relkind = 'i' and relpersistence <> 't' and indisvalid and (${affected})`;
  // Index functions run as the table's owner, and may rely on the default search path.
  for (const { name } of found)
    await sql.unsafe(`set search_path = "$user", public; reindex index ${name}; reset search_path`).catch((cause) => {
      const advice = cause.code === '23505' ? '. Delete or change the rows that are equal' : '';
      throw new ArchiveError('NotPossible', `${messagePrefix} the index ${name} cannot be rebuilt: ${messageOf(cause)}${advice}`, {
        cause,
      });
    });
  return found.length;
}

/** Throws if the new collation order puts a row in another partition. Queries would miss that row, and no index rebuild moves it. */
async function assertNoMisplacedRows(sql: Sql, oids: string, messagePrefix: string): Promise<void> {
  const partitions = await sql`
    select c.oid::regclass::text as name, pg_get_partition_constraintdef(c.oid) as bounds, relowner::regrole::text as owner
    from pg_class c, pg_partition_ancestors(c.oid) a join pg_partitioned_table on partrelid = a.relid
    where relispartition and relkind = 'r' and relpersistence <> 't'
    group by c.oid, relowner having bool_or(partcollation::oid[] && ${oids}::text::oid[] or partexprs is not null)`;
  for (const { name, bounds, owner } of partitions) {
    if (bounds === null) continue;
    const misplaced = await countRows(sql, `${name} where not (${bounds})`, owner);
    if (misplaced > 0)
      throw new ArchiveError(
        'NotPossible',
        `${messagePrefix} ${name} has ${quantity(misplaced, 'row that belongs', 'rows that belong')} in another partition with it. Take them out, and insert them again afterwards`,
      );
  }
}
