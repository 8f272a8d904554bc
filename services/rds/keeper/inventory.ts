/** Takes a Postgres server's inventory: what it needs from the installed binaries, and what a restore, an upgrade or a failover could lose. */
import { collationsInUse } from '../../archive/client.ts';
import type { Inventory } from '../keeper-contract.ts';
import { databaseNames, type PostgresSocket, type Sql, withSql } from './connect.ts';
import { subscriptionsOf } from './subscriptions.ts';

/** SQLSTATEs of a database that was dropped or is too damaged to connect to. It is skipped, so that the others can still open for clients. */
const UNUSABLE_DATABASE = /^(3D000|55000|58P01|XX00\d)$/;

const distinct = (names: readonly string[]): string[] => [...new Set(names)].sort();

export async function inventoryOf(socket: PostgresSocket): Promise<Inventory> {
  const found: Awaited<ReturnType<typeof inventoryIn>>[] = [];
  for (const database of await databaseNames(socket)) {
    const one = await inventoryIn(socket, database).catch((error) => {
      if (error.severity !== 'FATAL' || !UNUSABLE_DATABASE.test(error.code)) throw error;
    });
    if (one) found.push(one);
  }
  const extensions = found.flatMap((each) => each.extensions);
  const collations = found.flatMap((each) => each.collations).map(({ name, recorded, actual }) => ({ name, recorded, actual }));
  return await withSql(socket, async (sql) => {
    const available = new Set((await sql`select name from pg_available_extensions`).map(({ name }) => name));
    return {
      extensions: distinct(extensions.filter((name) => available.has(name))),
      missingExtensions: distinct(extensions.filter((name) => !available.has(name))),
      collations: [...new Map(collations.map((each) => [`${each.name} ${each.recorded}`, each])).values()],
      subscriptions: (await subscriptionsOf(sql)).map(({ name }) => name),
      logicalSlots: await slotsOf(sql, 'logical'),
      physicalSlots: await slotsOf(sql, 'physical'),
      unloggedTables: distinct(found.flatMap((each) => each.unloggedTables)),
    };
  });
}

async function slotsOf(sql: Sql, type: 'logical' | 'physical'): Promise<string[]> {
  const rows = await sql`select slot_name from pg_replication_slots where slot_type = ${type} and not temporary order by 1`;
  return rows.map(({ slot_name }) => slot_name);
}

/** Finds non-empty unlogged tables by file size, because `pg_relation_size` would wait for table locks. */
async function unloggedTablesIn(sql: Sql): Promise<string[]> {
  const rows = await sql`select format('%I.%I.%I', current_database(), nspname, relname) as name
    from pg_class c join pg_namespace n on n.oid = relnamespace
    where case when relpersistence = 'u' and relkind = 'r' and not pg_is_in_recovery()
      then (pg_stat_file(pg_relation_filepath(c.oid), true)).size > 0 end`;
  return rows.map(({ name }) => name);
}

const inventoryIn = (socket: PostgresSocket, database: string) =>
  withSql(
    socket,
    async (sql) => ({
      extensions: (await sql`select extname from pg_extension where extname <> 'plpgsql'`).map(({ extname }): string => extname),
      collations: await collationsInUse(sql),
      unloggedTables: await unloggedTablesIn(sql),
    }),
    database,
  );
