/** Verifies the data of a test restore, with which a keeper proves that a database's backups work. */
import { collationsInUse, countRows, disableTimeouts, hasChanged } from '../../archive/client.ts';
import { messageOf } from '../../base/errors.ts';
import { RdsError } from '../contract.ts';
import { inEachDatabase, type PostgresSocket, type Sql, withSql } from './connect.ts';

/** Checks the restored Postgres: no half-dropped database (`datconnlimit` -2), intact pages, sorted text indexes. Errors: BackupFailed, Postgres's. */
export async function verifyCopy(socket: PostgresSocket): Promise<void> {
  const [invalid] = await withSql(socket, (sql) => sql`select datname from pg_database where datconnlimit = -2`);
  if (invalid)
    throw new RdsError(
      'BackupFailed',
      `the database ${invalid.datname} is invalid, because "drop database" had begun and not ended. Drop it, or restore an earlier time to get it back`,
    );
  await inEachDatabase(socket, async (sql, database) => {
    await disableTimeouts(sql);
    await readAllTables(sql);
    await checkTextIndexes(sql, database);
  });
}

/** Reads every table, which makes Postgres verify the page checksums. */
async function readAllTables(sql: Sql): Promise<void> {
  await sql.unsafe('set enable_indexonlyscan = off; set enable_indexscan = off; set enable_bitmapscan = off');
  const tables = await sql`select oid::regclass::text as name, relowner::regrole::text as owner
    from pg_class where relkind in ('r', 'm', 't') and relispopulated and relpersistence = 'p'`;
  for (const { name, owner } of tables) await countRows(sql, name, owner);
}

/** Finds indexes that were sorted by another collation version than the catalog records, as after a manual pg_upgrade. */
async function checkTextIndexes(sql: Sql, database: string): Promise<void> {
  const oids = (await collationsInUse(sql)).filter((each) => !hasChanged(each)).map(({ oid }) => oid);
  const indexes = await sql`select indexrelid as oid, indexrelid::regclass::text as name
    from pg_index join pg_class c on c.oid = indexrelid join pg_am am on am.oid = relam
    where indcollation::oid[] && ${`{${oids}}`}::text::oid[] and amname = 'btree' and relkind = 'i' and relpersistence = 'p' and indisvalid
      and exists (select from pg_available_extensions where name = 'amcheck')`;
  if (indexes.length === 0) return;
  await sql.unsafe(
    'drop extension if exists amcheck cascade; create schema feitian_amcheck; create extension amcheck schema feitian_amcheck',
  );
  for (const { oid, name } of indexes)
    await sql`select feitian_amcheck.bt_index_check(${oid}::oid::regclass)`.catch((cause) => {
      const advice = `Rebuild it in the database ${database}: reindex index ${name}`;
      throw new RdsError('BackupFailed', `the index ${name} is corrupt: ${messageOf(cause)}. ${advice}`, { cause });
    });
}
