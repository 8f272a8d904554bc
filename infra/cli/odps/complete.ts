/** Tab completion in the SQL shell: classifies the word before the cursor, and completes keywords, tables and columns. */
import { quotedName } from '../../../services/base/sql-quote.ts';
import { sqlTokens } from '../../../services/odps/core/sql-tokens.ts';
import { DEFAULT_SCHEMA, splitTableName } from '../../../services/odps/core/table-name.ts';

/** The word being completed. `text` is the part of it before the cursor. */
export interface PartialWord {
  /** `column`: a column of `table`. `command`: a shell command, such as `\d`. */
  kind: 'path' | 'name' | 'column' | 'command';
  text: string;
  table?: string;
}

export function partialWordOf(before: string): PartialWord {
  const last = sqlTokens(before).at(-1);
  if (last?.kind === 'open' && /['"]/.test(before[last.start]!)) return { kind: 'path', text: before.slice(last.start + 1) };
  if (/^\s*\\\w*$/.test(before)) return { kind: 'command', text: before.trim() };
  const [, table, text = ''] = /(?:([\p{L}_][\p{L}\p{N}_$]*)\.)?([\p{L}\p{N}_$]*)$/u.exec(before) ?? [];
  return table === undefined ? { kind: 'name', text } : { kind: 'column', text, table };
}

const KEYWORDS =
  `all and any as asc avg between by case cast copy count create cross delete desc describe distinct drop else end except exists explain false filter from
full function functions group having in inner insert interval into intersect is join left like limit max min not null offset on or order outer over
overwrite partition pivot qualify replace right sample select set show sum summarize table tables then true union update using values view when where
window with`.split(/\s+/);

export interface KnownTable {
  name: string;
  columns: readonly string[];
}

export function completeNames({ kind, text, table }: PartialWord, tables: readonly KnownTable[]): string[] {
  const parts = tables.map(({ name }) => splitTableName(name));
  const before = table?.toLowerCase();
  const namedTables = tables.filter((_, i) => parts[i]!.table === before);
  const schemaTables = parts.filter(({ schema }) => schema === before).map((each) => each.table);
  const columns = (namedTables.length > 0 ? namedTables : tables).flatMap((each) => each.columns);
  const topLevelNames = parts.map(({ schema, table }) => (schema === DEFAULT_SCHEMA ? table : schema));
  const names = (kind !== 'column' ? [...topLevelNames, ...columns] : schemaTables.length > 0 ? schemaTables : columns).map(quoteIfNeeded);
  const isUpperCase = text !== '' && text === text.toUpperCase();
  const words = kind === 'column' ? [] : KEYWORDS.map((word) => (isUpperCase ? word.toUpperCase() : word));
  const found = [...names, ...words].filter((name) => name.toLowerCase().startsWith(text.toLowerCase()));
  return [...new Set(found)].sort();
}

const quoteIfNeeded = (name: string): string => (/^[\p{L}_][\p{L}\p{N}_$]*$/u.test(name) ? name : quotedName(name));
