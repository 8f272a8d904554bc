import { quoted } from '../../base/sql-quote.ts';
import type { IncomingColumn } from '../core/incoming-columns.ts';
import type { LooseColumn } from '../keys-contract.ts';
import type { PostgresLink } from './link.ts';

/** Earlier releases have stored char(n) with its padding. */
export const paddedColumns = (columns: readonly IncomingColumn[]): LooseColumn[] =>
  columns
    .filter(({ sourceType }) => /^(character\(\d+\)|bpchar)$/.test(sourceType))
    .map(({ name }) => ({ name, ignoresCase: false, ignoresPadding: true, uniqueWith: [], isTrimmed: true }));

/** The columns of type citext in a table's unique constraints. */
export async function caselessColumns(link: PostgresLink, table: string): Promise<LooseColumn[]> {
  const rows = await link.query(
    `select attname as name, contype,
       to_json(array(select attname from pg_attribute where attrelid = conrelid and attnum = any (conkey) and attnum <> a.attnum)) as others
     from pg_constraint join pg_attribute a on attrelid = conrelid and attnum = any (conkey) join pg_type t on t.oid = atttypid
     where conrelid = ${quoted(table)}::regclass and contype in ('p', 'u') and typname = 'citext'`,
  );
  return rows.map(({ name, contype, others }) => ({
    name: name!,
    isPrimary: contype === 'p',
    ignoresCase: true,
    ignoresPadding: false,
    uniqueWith: JSON.parse(others!),
  }));
}
