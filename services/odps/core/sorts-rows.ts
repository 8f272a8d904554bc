import { sqlTokens } from './sql-tokens.ts';

const QUERY_STARTS = ['select', 'from', 'with', 'values', 'table', 'pivot', 'unpivot', 'pivot_wider', 'pivot_longer', '('];

/** Whether a query, or one of its subqueries, has `order by`. That of a window or an aggregate does not count. */
export function sortsRows(sql: string): boolean {
  if (!/order\b/i.test(sql)) return false;
  const words = sqlTokens(sql).map(({ kind, value }) => (kind === 'word' || kind === 'symbol' ? value : ''));
  // For each open parenthesis: whether it encloses a query.
  const open: boolean[] = [];
  for (const [i, word] of words.entries()) {
    if (word === '(') open.push(QUERY_STARTS.includes(words[i + 1]!));
    if (word === ')') open.pop();
    if (word === 'order' && words[i + 1] === 'by' && open.at(-1) !== false) return true;
  }
  return false;
}
