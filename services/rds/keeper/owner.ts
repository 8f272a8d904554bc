/**
 * The owner of a restored database logs in with the copy's name. Usually the role is just renamed. But if the database depends on the role's name,
 * through the schema `"$user"` or `current_user`, the role is kept, and the copy's user acts as that role, like every user who may write.
 */

import { quotedName } from '../../base/sql-quote.ts';
import { type Database, RdsError } from '../contract.ts';
import { inEachDatabase, type PostgresSocket, type Sql, withSql } from './connect.ts';
import { applyUsers } from './users.ts';

/** The role that `applyUsers` has marked as the owner. It is the oldest, as the owner can give its own roles the same comment. */
export async function ownerRole(sql: Sql): Promise<string | undefined> {
  const [found] =
    await sql`select rolname from pg_authid where shobj_description(oid, 'pg_authid') like 'feitian rds user: owner of %' order by oid`;
  return found?.rolname;
}

/** Makes the users of Postgres match the database's record, whichever role owns the database. Their passwords are derived from `key`. */
export async function applyRoles(socket: PostgresSocket, database: Database, key: string): Promise<void> {
  const { name, users } = database;
  const owner = (await withSql(socket, ownerRole)) ?? name;
  if (owner === name) return await applyUsers(socket, database, key);
  if (Object.hasOwn(users, owner)) throw new Error(`the role ${owner} owns the tables of ${name}; choose another name`);
  const roles = { [owner]: { access: 'owner', password: 0 }, ...users, [name]: { ...users[name]!, access: 'write' } } as const;
  await applyUsers(socket, { ...database, name: owner, users: roles }, key);
}

/** Gives a restored copy the name and the users of `database`. `from`: the name of the original. @returns notes for the user */
export async function renameCopy(socket: PostgresSocket, database: Database, from: string, key: string): Promise<string[]> {
  const { name } = database;
  const [oldName, newName] = [quotedName(from), quotedName(name)];
  const owner = (await withSql(socket, ownerRole)) ?? from;
  const keepsOwner = name !== from && owner === from && (await inEachDatabase(socket, (sql) => dependsOnName(sql, owner))).includes(true);
  if (name !== from)
    await withSql(socket, async (sql) => {
      if ((await sql`select from pg_database where datname = ${name}`).length > 0)
        throw new RdsError('NotPossible', `${from} has a further database named ${name} inside it; restore it under another name`);
      if (!keepsOwner && name !== owner) await sql.unsafe(`alter role ${oldName} rename to ${newName}`);
      await sql.unsafe(`alter database ${oldName} rename to ${newName}`);
    });
  await applyRoles(socket, database, key);
  if (!keepsOwner) return [];
  await withSql(socket, (sql) => copyRoleSettings(sql, oldName, newName));
  return [
    `Its user ${name} acts as the role ${owner}, because a schema or the code of the database depends on that name. But session_user is ${name}, so a policy or function that uses it behaves differently than in the original`,
  ];
}

async function dependsOnName(sql: Sql, owner: string): Promise<boolean> {
  const found = await sql`select from pg_namespace where nspname = ${owner}
    union all select from (
      select concat(pg_get_expr(polqual, polrelid), ' ', pg_get_expr(polwithcheck, polrelid)) from pg_policy
      union all select pg_get_expr(adbin, adrelid) from pg_attrdef
      union all select pg_get_constraintdef(oid) from pg_constraint where oid >= 16384 and contype = 'c'
      union all select pg_get_viewdef(oid) from pg_class where oid >= 16384 and relkind in ('v', 'm')
      union all select concat(prosrc, ' ', pg_get_function_sqlbody(oid)) from pg_proc
        where oid >= 16384 and oid not in (select objid from pg_depend where classid = 'pg_proc'::regclass and deptype = 'e')
    ) as code (text) where text ~* '\\m(current_user|current_role|session_user)\\M' or text ~ '\\mUSER\\M'`;
  return found.length > 0;
}

/** The settings of a role apply only to sessions that log in with it. */
async function copyRoleSettings(sql: Sql, from: string, to: string): Promise<void> {
  await sql`with own as (delete from pg_db_role_setting where setrole = ${to}::text::regrole returning *)
    insert into pg_db_role_setting (setdatabase, setrole, setconfig)
    select setdatabase, ${to}::text::regrole, own.setconfig || old.setconfig
    from own full join (select * from pg_db_role_setting where setrole = ${from}::text::regrole) as old using (setdatabase)`;
}
