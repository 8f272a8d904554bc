/**
 * The privileges of read-only users. Postgres's `pg_read_all_data` would also open the system catalogs, with the password verifiers and the passwords
 * of subscriptions and foreign servers. So these users are members of a role that is granted each schema and table.
 *
 * Default privileges cover what the users in the database's record create, even in new databases, which inherit them from `template1`. The keeper
 * periodically grants the rest: databases made from `template0`, revoked privileges, and the objects of roles that were created by SQL. Those roles
 * get no default privileges, because they could then not be dropped.
 */
import { ADMIN, type Database } from '../contract.ts';
import { inEachDatabase, type PostgresSocket, type Sql } from './connect.ts';

/** This role is never dropped: before Postgres 17, that leaves references in `pg_init_privs` on which `pg_upgrade` fails. */
export const READERS = 'feitian_readers';

const CHECK_EVERY_MS = 30_000;
/** Maximum number of grants per transaction, since each grant holds a lock. */
const STATEMENTS_MAX = 200;

type Users = Pick<Database, 'users'>;

const lacks = (acl: string, privilege: string): string =>
  `not exists (select from aclexplode(${acl}) where grantee = '${READERS}'::regrole and privilege_type = upper(${privilege}))`;

/** Generates the missing grants of a database. Default privileges for the roles in `$1` come first, so that no new table is missed. */
const MISSING_GRANTS = `with schemas as (select oid, nspacl from pg_namespace where nspname !~ '^pg_' and nspname <> 'information_schema')
  select 1 as step, format('alter default privileges for role %I grant %s on %s to ${READERS}', rolname, privilege, objects) as statement
    from pg_roles
    cross join (values ('n', 'usage', 'schemas'), ('r', 'select', 'tables'), ('S', 'select', 'sequences')) as kinds (kind, privilege, objects)
    left join pg_default_acl on defaclrole = pg_roles.oid and defaclnamespace = 0 and defaclobjtype::text = kind
    where rolname = any (string_to_array($1, ' ')) and ${lacks('defaclacl', 'privilege')}
  union all select 2, format('grant usage on schema %s to ${READERS}', oid::regnamespace) from schemas where ${lacks('nspacl', `'usage'`)}
  union all select 2, format('grant select on %s to ${READERS}', oid::regclass) from pg_class
    where (relnamespace in (select oid from schemas) or oid = 'pg_largeobject'::regclass)
      and relkind in ('r', 'p', 'v', 'm', 'f', 'S') and ${lacks('relacl', `'select'`)}
  order by step`;

export const readersOf = ({ users }: Users): string[] => Object.keys(users).filter((name) => users[name]!.access === 'read');

/** Grants the read-only role what it lacks, in every database. Writes nothing if nothing is missing. */
export async function grantToReaders(socket: PostgresSocket, { users }: Users): Promise<void> {
  const creators = [ADMIN, ...Object.keys(users).filter((name) => users[name]!.access !== 'read')];
  await inEachDatabase(socket, (sql) => grantMissing(sql, creators));
}

async function grantMissing(sql: Sql, creators: readonly string[]): Promise<void> {
  // Reset the role, since the owner may have set one for all sessions. Limit lock waits: a grant waits for transactions that alter its table.
  await sql.unsafe(`set role none; set lock_timeout = '5s'`);
  const statements = (await sql.unsafe(MISSING_GRANTS, [creators.join(' ')])).map(({ statement }) => statement as string);
  while (statements.length > 0) await sql.unsafe(statements.splice(0, STATEMENTS_MAX).join('; '));
}

/** Returns a function for the primary to call often. It grants every CHECK_EVERY_MS, and at once when the list `databases` has changed. */
export function keepReadersGranted(socket: PostgresSocket): (database: Users, databases: string) => Promise<void> {
  let last = { databases: '', atMs: 0 };
  return async (database, databases) => {
    if (readersOf(database).length === 0 || (databases === last.databases && performance.now() - last.atMs < CHECK_EVERY_MS)) return;
    await grantToReaders(socket, database);
    last = { databases, atMs: performance.now() };
  };
}
