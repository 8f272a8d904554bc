/** What a database needs of its build of Postgres, and what a move of its files could leave behind. */
import { collationsInUse } from '../../archive/client.ts';
import type { Inventory } from '../keeper-contract.ts';
import { databaseNames, type Socket, withSql } from './connect.ts';
import { subscriptionsOf } from './subscriptions.ts';

/** The database is gone, or so damaged that it admits nobody. That must not keep the others closed. */
const ADMITS_NOBODY = /^(3D000|55000|58P01|XX00\d)$/;

const distinct = (names: readonly string[]): string[] => [...new Set(names)].sort();

export async function inventoryOf(socket: Socket): Promise<Inventory> {
  const found = [];
  for (const database of await databaseNames(socket)) {
    const one = await inventoryIn(socket, database).catch((error) => {
      if (error.severity !== 'FATAL' || !ADMITS_NOBODY.test(error.code)) throw error;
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
      logicalSlots: (await sql`select slot_name from pg_replication_slots where slot_type = 'logical' and not temporary order by 1`).map(
        ({ slot_name }) => slot_name,
      ),
    };
  });
}

const inventoryIn = (socket: Socket, database: string) =>
  withSql(
    socket,
    async (sql) => ({
      extensions: (await sql`select extname from pg_extension where extname <> 'plpgsql'`).map(({ extname }): string => extname),
      collations: await collationsInUse(sql),
    }),
    database,
  );
