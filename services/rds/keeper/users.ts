/** Makes the users of Postgres match the record. Roles that people made by SQL are left alone. */
import { ADMIN, type Database } from '../contract.ts';
import { REPLICATOR } from '../core/postgres-settings.ts';
import { passwordOf, verifierOf } from '../passwords.ts';
import { inEachDatabase, quoteName, type Socket, type Sql, withSql } from './connect.ts';

/** How the comment on each role of the record begins. So the keeper knows what to change and to remove. */
const MARK = 'feitian rds user: ';

export async function applyUsers(socket: Socket, database: Database, key: string): Promise<void> {
  const owner = quoteName(database.name);
  const wanted = new Map<string, string>([
    [ADMIN, 'admin'],
    [REPLICATOR, 'standby'],
    ...Object.entries(database.users).map(([name, { access }]) => [name, access] as const),
  ]);
  const removed = await withSql(socket, async (sql) => {
    const roles = await sql`select rolname as name, rolpassword as verifier, shobj_description(oid, 'pg_authid') as mark from pg_authid`;
    for (const [name, access] of wanted) {
      const found = roles.find((role) => role.name === name);
      if (found && !found.mark?.startsWith(MARK) && access !== 'admin' && access !== 'owner')
        throw new Error(`a role ${name} was made by SQL; choose another name, or drop that role`);
      const verifier = verifierOf(passwordOf(key, database, name));
      const [user, mark] = [quoteName(name), `${MARK}${access} of ${database.name}`];
      const statements = [
        ...(found ? [] : [`create role ${user}`]),
        ...(found?.verifier === verifier ? [] : [`alter role ${user} password '${verifier}'`]),
        ...(found?.mark === mark ? [] : [...rightsOf(access, user, owner, !found), `comment on role ${user} is '${mark}'`]),
      ];
      // Several statements in one text are one transaction.
      if (statements.length > 0) await sql.unsafe(statements.join('; '));
      // Open sessions would keep the rights from before.
      if (found?.mark?.startsWith(MARK) && found.mark !== mark) await endSessions(sql, name);
    }
    return roles.filter(({ name, mark }) => mark?.startsWith(MARK) && !wanted.has(name)).map(({ name }) => name as string);
  });
  for (const name of removed) await removeUser(socket, name, owner);
}

/** Whoever may write acts as the owner, so that all tables belong to one role. */
function rightsOf(access: string, user: string, owner: string, isNew: boolean): string[] {
  if (access === 'admin') return [];
  if (access === 'standby') return [`alter role ${user} login replication`];
  if (access === 'owner') return [`alter role ${user} login createdb`];
  const [granted, revoked] = access === 'read' ? ['pg_read_all_data', owner] : [owner, 'pg_read_all_data'];
  return [
    `alter role ${user} login ${access === 'replication' ? 'replication' : 'noreplication'}`,
    `grant ${granted} to ${user}`,
    ...(isNew ? [] : [`revoke ${revoked} from ${user}`]),
    // Only the user's own role has the right to replicate.
    `alter role ${user} ${access === 'write' ? `set role ${owner}` : 'reset role'}`,
  ];
}

const endSessions = (sql: Sql, name: string): Promise<unknown> =>
  sql`select pg_terminate_backend(pid, 5000) from pg_stat_activity where usename = ${name} and pid <> pg_backend_pid()`;

/** What the user has made goes to the owner. */
async function removeUser(socket: Socket, name: string, owner: string): Promise<void> {
  const user = quoteName(name);
  await withSql(socket, async (sql) => {
    await sql.unsafe(`alter role ${user} nologin`);
    await endSessions(sql, name);
  });
  await inEachDatabase(socket, (sql) => sql.unsafe(`reassign owned by ${user} to ${owner}; drop owned by ${user}`));
  await withSql(socket, (sql) => sql.unsafe(`drop role ${user}`));
}
