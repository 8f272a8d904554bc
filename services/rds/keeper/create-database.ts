import { quoted, quotedName } from '../../base/sql-quote.ts';
import { RdsError } from '../contract.ts';
import type { Sql } from './connect.ts';

/** Without `icuLocale`, text sorts by code point. Errors: InvalidParameter. */
export async function createDatabase(sql: Sql, name: string, owner: string, icuLocale: string | undefined): Promise<void> {
  const create = `create database ${quotedName(name)} owner ${quotedName(owner)} template template0`;
  if (icuLocale === undefined) return void (await sql.unsafe(create));
  // For an unknown language, ICU would silently sort by its root locale.
  const known = await sql`select from pg_collation where collname = ${`${icuLocale.split(/[-_@]/)[0]}-x-icu`}`;
  if (known.length === 0)
    throw new RdsError(
      'InvalidParameter',
      `this build of Postgres has no ICU locale ${icuLocale}; create the database with a --locale such as en-US, or C`,
    );
  await sql.unsafe(`${create} locale_provider icu icu_locale ${quoted(icuLocale)}`);
}
