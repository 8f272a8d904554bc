import { RdsError } from '../contract.ts';
import type { Sql } from '../keeper/connect.ts';
import type { Counts } from '../transfer-contract.ts';

/** Compares the row counts of a dump with those of the database. An extension's tables are skipped, as a dump has only some of their rows. */
export async function compareRows(sql: Sql, dumped: ReadonlyMap<string, number>): Promise<Counts> {
  const counts = { tables: 0, rows: 0 };
  for (const [table, expected] of dumped) {
    const [found] =
      await sql`select from pg_depend where classid = 'pg_class'::regclass and objid = ${table}::text::regclass and deptype = 'e'`;
    if (found) continue;
    const rows = await countRows(sql, table, dumped);
    if (rows !== expected) throw new RdsError('TransferFailed', `${table} has ${rows} rows in the database, but ${expected} in the dump`);
    counts.tables++;
    counts.rows += rows;
  }
  return counts;
}

/** A dump may load some partitions through their root. COPY counts, because planning a query could run a user's function as the superuser. */
async function countRows(sql: Sql, table: string, dumped: ReadonlyMap<string, number>): Promise<number> {
  const leaves = await sql`select oid::regclass::text as name, oid = ${table}::text::regclass as "isItself" from pg_class
    where relkind = 'r' and oid in (select ${table}::text::regclass union select relid from pg_partition_tree(${table}::text::regclass))`;
  let rows = 0;
  for (const { name, isItself } of leaves)
    if (isItself || !dumped.has(name)) rows += (await sql.unsafe(`copy ${name} to '/dev/null'`)).count;
  return rows;
}
