import { PostgresError } from './postgres-error.ts';

/** Formats an array in Postgres' text format: `{1,NULL,"a \"b\""}`. */
export function formatArray(items: readonly (string | null)[]): string {
  return `{${items.map((item) => (item === null ? 'NULL' : quoteItem(item))).join(',')}}`;
}

function quoteItem(item: string): string {
  const plain = item !== '' && !/[{},"\\\s]/.test(item) && item.toUpperCase() !== 'NULL';
  return plain ? item : `"${item.replace(/["\\]/g, '\\$&')}"`;
}

/** Matches an item, quoted or not, and the delimiter after it. */
const ITEM = /\s*(?:"((?:[^"\\]|\\[\s\S])*)"|((?:[^{},"\\]|\\[\s\S])+))\s*([,}])/y;

/** Parses Postgres' text format. Only one-dimensional arrays are supported. */
export function parseArray(text: string): (string | null)[] {
  const trimmed = text.trim();
  if (/^\{\s*\}$/.test(trimmed)) return [];
  const items: (string | null)[] = [];
  let at = 1;
  for (let end = ''; end !== '}'; ) {
    ITEM.lastIndex = at;
    const found = trimmed.startsWith('{') ? ITEM.exec(trimmed) : null;
    if (!found) throw new PostgresError('invalidText', `this is no array with one dimension: ${text.slice(0, 100)}`);
    const [all, quoted, bare = '', delimiter] = found;
    at += all.length;
    end = delimiter!;
    items.push(quoted === undefined && /^null$/i.test(bare.trim()) ? null : (quoted ?? bare.trim()).replace(/\\([\s\S])/g, '$1'));
  }
  if (at !== trimmed.length) throw new PostgresError('invalidText', `there is text after the array: ${trimmed.slice(at, at + 100)}`);
  return items;
}

/** Formats a list in DuckDB's text format: `[1, NULL, "a \"b\""]`. */
export function formatList(items: readonly (string | null)[]): string {
  return `[${items.map((item) => (item === null ? 'NULL' : `"${item.replace(/["\\]/g, '\\$&')}"`)).join(', ')}]`;
}
