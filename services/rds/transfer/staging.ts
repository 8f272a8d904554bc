/** An import fills a staging database, which then takes the name of the empty one. So clients see all of it or nothing, and each step can be repeated. */
import { setTimeout as delay } from 'node:timers/promises';
import { quotedName } from '../../base/sql-quote.ts';
import { RdsError } from '../contract.ts';
import { STAGING } from '../core/dump/dump-editor.ts';
import { databaseNames, type PostgresSocket, withSql } from '../keeper/connect.ts';

const OBJECT_IN_USE = '55006';
const END_SESSIONS_MS = 200;

/** Describes something that a user has created in the database. Extensions and their objects don't count. */
async function someObjectIn(socket: PostgresSocket, database: string): Promise<string | undefined> {
  const [found] = await withSql(
    socket,
    (sql) => sql`select pg_describe_object(classid, objid, 0) as name from pg_depend d
        where refclassid = 'pg_namespace'::regclass and deptype = 'n' and objid >= 16384 and classid <> 'pg_extension'::regclass
          and not exists (select from pg_depend where classid = d.classid and objid = d.objid and deptype = 'e')
      union all select 'large object ' || oid from pg_largeobject_metadata limit 1`,
    database,
  );
  return found?.name;
}

/** Errors: TransferFailed. */
export async function assertEmpty(socket: PostgresSocket, name: string): Promise<void> {
  const found = await someObjectIn(socket, name);
  if (found) throw new RdsError('TransferFailed', `${name} is not empty: it has the ${found}. Import under a new name`);
}

export async function dropStaging(socket: PostgresSocket): Promise<void> {
  await withSql(socket, async (sql) => {
    await sql.unsafe(`drop database if exists ${STAGING} with (force)`);
    await sql.unsafe(`drop role if exists ${STAGING}`);
  });
}

/** Gives the staging database with this `oid` its name. @returns notes for the user. Errors: TransferFailed; NotPossible, which is transient. */
export async function publishStaging(socket: PostgresSocket, name: string, oid: number): Promise<string[]> {
  const replaced = `feitian_replaced_${oid}`;
  await withSql(socket, async (sql) => {
    const [loaded] = await sql`select datname from pg_database where oid = ${oid}`;
    if (!loaded) throw new RdsError('TransferFailed', 'the imported data is gone; import again');
    if (loaded.datname === name) return;
    await assertEmpty(socket, name);
    // A pool connects again at once, so sessions are ended until the renaming has its locks.
    const endSessions = (): Promise<unknown> =>
      withSql(socket, (other) => other`select pg_terminate_backend(pid) from pg_stat_activity where datname in (${name}, ${STAGING})`);
    const renaming = sql
      .unsafe(
        `set synchronous_commit = on; alter database ${quotedName(name)} rename to ${replaced}; alter database ${STAGING} rename to ${quotedName(name)}`,
      )
      .catch((cause) => Promise.reject(cause.code === OBJECT_IN_USE ? new RdsError('NotPossible', `${name} is in use`, { cause }) : cause));
    while (await Promise.race([renaming.then(() => false), delay(END_SESSIONS_MS, true)])) await endSessions();
  });
  if (!(await databaseNames(socket)).includes(replaced)) return [];
  if (await someObjectIn(socket, replaced))
    return [`A client wrote to ${name} during the import. That data is in the database ${replaced}`];
  await withSql(socket, (sql) => sql.unsafe(`drop database ${replaced} with (force)`));
  return [];
}
