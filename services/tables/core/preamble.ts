/**
 * Finds the lines above a table: a title, or what a bank writes about the account. They are left out, so more than a plain title needs good evidence. Without
 * it the file is read from its first line, and refused if its rows don't fit.
 */
import { isColumnName, isHeader, isValue, namesTypedValues } from './header.ts';
import { isSpelledNumber } from './number-spellings.ts';

export const PREAMBLE_ROWS_MAX = 20;

export interface FirstRow {
  cells: string[];
  isBelowBlank: boolean;
}

const filled = ({ cells }: FirstRow): string[] => cells.map((cell) => cell.trim()).filter((cell) => cell !== '');

/** @returns how many rows are above the header of a table with `width` columns */
export function preambleRows(rows: readonly FirstRow[], width: number, named: ReadonlySet<string>): number {
  const below = (header: number): string[][] => rows.slice(header + 1).map(({ cells }) => cells);
  const canBeHeader = (at: number): boolean =>
    at > 0 && at <= PREAMBLE_ROWS_MAX && at + 1 < rows.length && isHeader(rows[at]!.cells, below(at), named);
  const fitting = rows.filter(({ cells }) => cells.length === width);
  const most = Math.max(0, ...fitting.map((row) => filled(row).length));
  if (most < 2) return 0;

  const header = rows.findIndex((row) => row.cells.length === width && filled(row).length === most);
  if (canBeHeader(header) && arePlainLines(rows.slice(0, header), rows[header]!, below(header), named)) return header;
  // Lines with text in one cell are a title above any header.
  const first = rows.findIndex((row) => filled(row).length > 1);
  return rows[first]!.cells.length === width && canBeHeader(first) ? first : 0;
}

/** Whether lines with several cells are text or pairs of a label and a value, and no part of a table. */
function arePlainLines(above: readonly FirstRow[], header: FirstRow, below: readonly string[][], named: ReadonlySet<string>): boolean {
  const names = filled(header);
  const lines = above.filter((row) => filled(row).length > 1);
  if (lines.some((row) => filled(row).length >= names.length || row.cells[0]!.trim() === '' || isValue(row.cells[0]!))) return false;
  // A header that lacks some names is still the header.
  if (lines.some((row) => row.cells.length === header.cells.length && filled(row).length > 2 && !header.isBelowBlank)) return false;
  const isName = (cell: string): boolean => isColumnName(cell) || named.has(cell.toLowerCase());
  const [first, ...others] = lines.map(filled);
  if (!first || first.every((cell) => isName(cell) || names.includes(cell)) || namesNumbers(first, others)) return false;
  if (names.some(isValue)) return false;
  return header.isBelowBlank || namesTypedValues(header.cells, below) || 2 * names.filter(isName).length >= names.length;
}

/** Such lines are a small table of their own. */
const namesNumbers = (first: readonly string[], others: readonly string[][]): boolean =>
  others.length > 1 &&
  !first[0]!.endsWith(':') &&
  first.some((cell, i) => !/\d/.test(cell) && others.every((row) => isSpelledNumber(row[i] ?? '')));
