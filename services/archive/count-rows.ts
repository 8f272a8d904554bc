import type { Sql } from 'postgres';

/** No user of a database has a name with a space. */
const COUNTER = '"feitian counter"';

/**
 * Counts the rows of a user's table in a superuser's session. Even a plain count can run the user's functions, because the planner evaluates parts of
 * index expressions. So it runs as a temporary role, and is rolled back.
 *
 * @param from the quoted table, and perhaps a `where` clause
 * @param owner the quoted role that owns the table, and so may call its functions
 */
export async function countRows(sql: Sql, from: string, owner: string): Promise<number> {
  try {
    // pg_database_owner can't have members.
    await sql.unsafe(`begin; create role ${COUNTER} bypassrls in role pg_read_all_data${owner.startsWith('pg_') ? '' : `, ${owner}`};
      create function pg_temp.count_rows() returns bigint security definer return (select count(*) from only ${from});
      alter function pg_temp.count_rows owner to ${COUNTER}`);
    return Number((await sql.unsafe('select pg_temp.count_rows() as count'))[0]!.count);
  } finally {
    await sql.unsafe('rollback');
  }
}
