/** Reconciles Postgres's roles with the users in the database's record (its desired state). Roles created by SQL are left alone. */

import { quoted, quotedName } from '../../base/sql-quote.ts';
import { ADMIN, type Database } from '../contract.ts';
import { REPLICATOR } from '../core/postgres-settings.ts';
import { passwordOf, verifierOf } from '../passwords.ts';
import { inEachDatabase, type PostgresSocket, type Sql, withSql } from './connect.ts';
import { grantToReaders, READERS, readersOf } from './readers.ts';

/** Prefix of the comment on each role that the keeper manages, so that it knows which roles to change and to remove. */
const COMMENT_PREFIX = 'feitian rds user: ';
/** Before this version, a role that may create roles can grant itself the right to run programs on the node. */
export const CREATES_ROLES_FROM = 16;

export async function applyUsers(socket: PostgresSocket, database: Database, passwordKey: string): Promise<void> {
  const owner = quotedName(database.name);
  const wanted = new Map<string, string>([
    [ADMIN, 'admin'],
    [REPLICATOR, 'standby'],
    ...Object.entries(database.users).map(([name, { access }]) => [name, access] as const),
  ]);
  const readers = readersOf(database);
  const removed = await withSql(socket, async (sql) => {
    const roles =
      await sql`select rolname as name, rolpassword as verifier, rolcreaterole, shobj_description(oid, 'pg_authid') as comment from pg_authid`;
    if (!roles.some(({ name }) => name === READERS)) await sql.unsafe(`create role ${READERS}`);
    for (const [name, access] of wanted) {
      const found = roles.find((role) => role.name === name);
      if (found && !found.comment?.startsWith(COMMENT_PREFIX) && access !== 'admin' && access !== 'owner')
        throw new Error(`a role ${name} was made by SQL; choose another name, or drop that role`);
      const verifier = verifierOf(passwordOf(passwordKey, database, name));
      const [user, comment] = [quotedName(name), `${COMMENT_PREFIX}${access} of ${database.name}`];
      const statements = [
        ...(found ? [] : [`create role ${user}`]),
        ...(found?.verifier === verifier ? [] : [`alter role ${user} password '${verifier}'`]),
        ...(found?.comment?.startsWith(`${COMMENT_PREFIX}read `) && access !== 'read' ? [`alter role ${user} nobypassrls`] : []),
        ...(found?.comment === comment ? [] : [...rightsOf(access, user, owner), `comment on role ${user} is ${quoted(comment)}`]),
      ];
      if (access === 'owner' && !found?.rolcreaterole && database.version >= CREATES_ROLES_FROM)
        statements.push(`alter role ${user} createrole`, `alter role ${user} set createrole_self_grant = 'set, inherit'`);
      // Several statements in one query run as one transaction.
      if (statements.length > 0) await sql.unsafe(statements.join('; '));
      // Open sessions would keep their old privileges.
      if (found?.comment?.startsWith(COMMENT_PREFIX) && found.comment !== comment) await endSessions(sql, name);
    }
    return roles.filter(({ name, comment }) => comment?.startsWith(COMMENT_PREFIX) && !wanted.has(name)).map(({ name }) => name as string);
  });
  for (const name of removed) await removeUser(socket, name, owner);
  if (readers.length === 0) return;
  await grantToReaders(socket, database);
  await withSql(socket, (sql) => convertReaders(sql, readers, owner));
}

/** Moves read-only users from `pg_read_all_data`, which earlier versions of Feitian gave them, to the role READERS. */
async function convertReaders(sql: Sql, readers: readonly string[], owner: string): Promise<void> {
  const members = await sql`select pg_get_userbyid(member) as name from pg_auth_members where roleid = 'pg_read_all_data'::regrole`;
  for (const name of readers.filter((reader) => members.some((member) => member.name === reader))) {
    await sql.unsafe(rightsOf('read', quotedName(name), owner).join('; '));
    await endSessions(sql, name);
  }
}

/** The statements that grant an access level. Users who may write act as the owner, so that all tables belong to one role. */
function rightsOf(access: string, user: string, owner: string): string[] {
  if (access === 'admin') return [];
  if (access === 'standby') return [`alter role ${user} login replication`];
  if (access === 'owner') return [`alter role ${user} login createdb`];
  const [granted, revoked] = access === 'read' ? [READERS, owner] : [owner, READERS];
  return [
    `alter role ${user} login ${access === 'replication' ? 'replication' : 'noreplication'}`,
    ...(access === 'read' ? [`alter role ${user} bypassrls`] : []),
    `grant ${granted} to ${user}`,
    `revoke ${revoked}, pg_read_all_data from ${user}`,
    // Replication users keep their own role, because only that has the right to replicate.
    `alter role ${user} ${access === 'write' ? `set role ${owner}` : 'reset role'}`,
  ];
}

const endSessions = (sql: Sql, name: string): Promise<unknown> =>
  sql`select pg_terminate_backend(pid, 5000) from pg_stat_activity where usename = ${name} and pid <> pg_backend_pid()`;

/** Drops a user, whose objects are reassigned to the owner. */
async function removeUser(socket: PostgresSocket, name: string, owner: string): Promise<void> {
  const user = quotedName(name);
  await withSql(socket, async (sql) => {
    await sql.unsafe(`alter role ${user} nologin`);
    await endSessions(sql, name);
  });
  await inEachDatabase(socket, (sql) => sql.unsafe(`reassign owned by ${user} to ${owner}; drop owned by ${user}`));
  await withSql(socket, (sql) => sql.unsafe(`drop role ${user}`));
}
