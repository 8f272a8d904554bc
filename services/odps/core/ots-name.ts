/** In SQL, `ots.carts` is the OTS table `carts`, unless ODPS's catalogue has a table of that name. SQL is case-insensitive, but OTS is not. */
import { SqlError } from '../contract.ts';

export const OTS_SCHEMA = 'ots';
const PREFIX = `${OTS_SCHEMA}.`;

export const isOtsName = (name: string): boolean => name.startsWith(PREFIX);

/** A table name in a statement that may refer to an OTS table. */
export interface OtsName {
  /** Schema-qualified and lowercase, as used in the query. */
  name: string;
  /** The name as the user wrote it: in the original case, but without the schema. */
  written: string;
}

export const otsName = (written: string): OtsName => ({ name: written.toLowerCase(), written: written.slice(PREFIX.length) });

/** Picks the exact match, or else the only case-insensitive match. Errors: InvalidSql if there are several. */
export function chooseOtsTable(written: string, tables: readonly string[], mayRead: (table: string) => boolean): string | undefined {
  if (tables.includes(written)) return written;
  const matches = tables.filter((table) => table.toLowerCase() === written.toLowerCase() && mayRead(table));
  if (matches.length <= 1) return matches[0];
  throw new SqlError('InvalidSql', `${PREFIX}${written} can mean ${matches.join(' or ')}: write it with the capitals that it has`);
}
