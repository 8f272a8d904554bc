import type { Change, CopyTarget } from './change.ts';
import { type FileFormat, formatOfName } from './format-of-name.ts';
import { isOtsName, OTS_SCHEMA } from './ots-name.ts';
import { readCopySource, readFlag, readFormat, readPath, readText } from './read-file-options.ts';
import type { Token } from './sql-tokens.ts';
import { splitTableName, tableName } from './table-name.ts';
import type { TokenReader } from './token-reader.ts';

/** COPY options by the name that users write: DuckDB's name, the value's kind, and the formats that accept it. */
const OPTIONS: Readonly<Record<string, { as: string; kind: 'text' | 'flag'; formats: readonly FileFormat[] }>> = {
  header: { as: 'header', kind: 'flag', formats: ['csv'] },
  delimiter: { as: 'delimiter', kind: 'text', formats: ['csv'] },
  delim: { as: 'delimiter', kind: 'text', formats: ['csv'] },
  sep: { as: 'delimiter', kind: 'text', formats: ['csv'] },
  quote: { as: 'quote', kind: 'text', formats: ['csv'] },
  escape: { as: 'escape', kind: 'text', formats: ['csv'] },
  null: { as: 'nullstr', kind: 'text', formats: ['csv'] },
  nullstr: { as: 'nullstr', kind: 'text', formats: ['csv'] },
  array: { as: 'array', kind: 'flag', formats: ['json'] },
  dateformat: { as: 'dateformat', kind: 'text', formats: ['csv', 'json'] },
  timestampformat: { as: 'timestampformat', kind: 'text', formats: ['csv', 'json'] },
  compression: { as: 'compression', kind: 'text', formats: ['csv', 'json', 'parquet'] },
};

/** Parses `copy (query) to 'path' (options)`, `copy t to 'path'` and `copy t from 'path'`, after the first keyword. */
export function readCopy(reader: TokenReader): Change {
  if (reader.accept('(')) {
    const query = reader.part('a query');
    reader.expect(')');
    reader.expect('to');
    return { kind: 'copy to', query, ...readTarget(reader) };
  }
  const before = reader.rest;
  const table = tableName(reader);
  const last = before.at(-reader.rest.length - 1)!;
  const columns = reader.sees('(') ? reader.list(() => reader.columnName()) : undefined;
  const named = columns ? { table, columns } : { table };
  if (reader.accept('to')) return { kind: 'copy to', ...named, table: withOriginalCase(table, last), ...readTarget(reader) };
  reader.expect('from');
  if (reader.accept('stdin')) return { kind: 'copy stdin', ...named };
  return { kind: 'copy from', ...named, files: readCopySource(reader) };
}

/** Restores the original case of an OTS table's name, which is case-sensitive. @param last the name's last token */
function withOriginalCase(table: string, last: Token): string {
  if (!isOtsName(table)) return table;
  return `${OTS_SCHEMA}.${(last.kind === 'word' ? last.text : last.value).slice(-splitTableName(table).table.length)}`;
}

/** Parses the path and options of `copy … to`. `reader.accept` consumes a token if it comes next, and `reader.refuse` throws a syntax error. */
function readTarget(reader: TokenReader): CopyTarget {
  const path = readPath(reader);
  if (/\.bz2$/i.test(path)) reader.refuse('a result can be compressed as .gz or .zst, but not as .bz2');
  if (/\.(xlsx|zip)$/i.test(path)) reader.refuse('a result can be CSV, JSON or Parquet, but no workbook or zip file');
  const given = { format: formatOfName(path), overwrites: false, options: [] as [string, string][] };
  reader.accept('with');
  const checks: (() => unknown)[] = [];
  if (reader.next)
    reader.list(() => {
      const name = reader.name();
      if (name === 'format') given.format = readFormat(reader);
      else if (name === 'overwrite' || name === 'overwrite_or_ignore') given.overwrites = readFlag(reader);
      else if (!Object.hasOwn(OPTIONS, name)) reader.refuse(`there is no option ${name} before this`);
      else {
        const { as, kind, formats } = OPTIONS[name]!;
        given.options.push([as, kind === 'flag' ? String(readFlag(reader)) : readText(reader)]);
        checks.push(() => formats.includes(given.format) || reader.refuse(`${given.format} has no option ${name}`));
      }
    });
  // Checked at the end, because the `format` option may come last.
  for (const check of checks) check();
  return { path, ...given };
}
