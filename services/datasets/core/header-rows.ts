/** Headers of several rows, such as years above `male` and `female`, or names above their units. */
import { isMissing, isText, isTypedValue } from './header.ts';

/** Brackets around anything, a currency or percent sign, or a common unit, also with a factor or per another one. */
const UNIT =
  /^[[(].+[\])]$|^(in )?([\d ,.']+|k|m|mio\.? |mn |bn |million |thousand )?([%‰€$£¥元人]|°[cf]?|eur|usd|gbp|chf|jpy|cny|percent|pcs|[mck]?m[23²³]?|[mk]?g|t|m?l|ha|m?s|min|h|days|years|[kmg]?wh?|[hk]?pa|k?hz|[kmg]b)( ?\/ ?\S+)?$/i;

/**
 * Joins the cells of each column into one name. A name that spans several columns stands only in the first of them, so an empty cell continues
 * the one on its left if both have names below them.
 */
export function joinHeaderRows(rows: readonly (readonly string[])[], width: number): string[] {
  const columns = Array.from({ length: width }, (_, i) => rows.map((row) => (row[i] ?? '').trim().replace(/\s+/g, ' ')));
  const hasNameBelow = (column: readonly string[], level: number): boolean => column.slice(level + 1).some((cell) => cell !== '');
  for (let i = 1; i < width; i++) {
    const left = columns[i - 1]!;
    const column = columns[i]!;
    for (let level = 0; column[level] === '' && hasNameBelow(column, level) && hasNameBelow(left, level); level++)
      column[level] = left[level]!;
  }
  return columns.map((column) => column.filter((cell) => cell !== '').join(' '));
}

/** The rows above such a header that are its title, because only their first cell is filled. */
export function plainTitleRows(rows: readonly (readonly string[])[]): number {
  const first = rows.findIndex((cells) => cells.slice(1).some((cell) => cell.trim() !== ''));
  return Math.max(0, first);
}

/** Whether the row below a header continues it: it has units or different names above the numbers. One word may only stand for missing values. */
export function continuesHeader(row: readonly string[], below: readonly (readonly string[])[]): boolean {
  const isKnown = (cell: string): boolean => cell !== '' && !isMissing(cell);
  const isAboveValues = (i: number): boolean => {
    const values = below.map((cells) => cells[i]?.trim() ?? '').filter(isKnown);
    return values.length > 0 && values.every(isTypedValue);
  };
  const cells = row.map((cell) => cell.trim());
  // Most rows end here, with a value.
  if (cells.some((cell) => cell !== '' && isTypedValue(cell))) return false;
  const names = cells.filter((cell, i) => isText(cell) && isAboveValues(i));
  if (names.length === 0) return false;
  if (2 * names.filter((name) => UNIT.test(name)).length >= names.length) return true;
  return new Set(names.filter((name) => /\p{L}/u.test(name))).size > 1;
}
