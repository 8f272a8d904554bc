/**
 * Detects a preamble above a CSV table, such as a title or a bank's account details. A preamble is skipped, so anything beyond a plain title needs
 * strong evidence. Without that evidence, the file is read from its first line, and refused if its rows don't fit.
 */
import { isColumnName, isHeader, isText, isTextAboveValues, isTypedValue, YEAR } from './header.ts';
import { isLocaleNumber } from './number-spellings.ts';
import { isValueHeader, type TypedRow, valueHeaderEvidence } from './value-header.ts';

export const PREAMBLE_ROWS_MAX = 20;

export interface FirstRow extends TypedRow {
  cells: string[];
  isBelowBlank: boolean;
}

const filledCells = ({ cells }: Pick<FirstRow, 'cells'>): string[] => cells.map((cell) => cell.trim()).filter((cell) => cell !== '');

/** Whether the first of these rows is a header. `queryColumns`: the column names that the query uses. */
export function startsWithHeader(rows: readonly TypedRow[], queryColumns: ReadonlySet<string>): boolean {
  const [first, ...below] = rows.map(({ cells }) => cells);
  if (!first) return false;
  return isHeader(first, below, queryColumns) || (rows[0]!.types !== undefined && isValueHeader(rows));
}

/** Whether only its years suggest that the first row of a sheet is a header. */
export function startsWithGuessedHeader(rows: readonly TypedRow[], queryColumns: ReadonlySet<string>): boolean {
  const [first, ...below] = rows;
  if (!first?.types || valueHeaderEvidence(rows) !== 'years') return false;
  const cellsBelow = below.map(({ cells }) => cells);
  return !isHeader(first.cells, cellsBelow, queryColumns);
}

/** How many rows are above the header of a table with `width` columns. `queryColumns`: the column names that the query uses. */
export function preambleRows(rows: readonly FirstRow[], width: number, queryColumns: ReadonlySet<string>): number {
  const canBeHeader = (at: number): boolean =>
    at > 0 && at <= PREAMBLE_ROWS_MAX && at + 1 < rows.length && startsWithHeader(rows.slice(at), queryColumns);
  const fitting = rows.filter(({ cells }) => cells.length === width);
  const filledMax = Math.max(0, ...fitting.map((row) => filledCells(row).length));
  if (filledMax < 2) return 0;

  if (rows[1]?.cells.length === width && canBeHeader(1) && isSentence(rows[0]!, rows[1], queryColumns)) return 1;
  const header = rows.findIndex((row) => row.cells.length === width && filledCells(row).length === filledMax);
  if (canBeHeader(header) && arePlainLines(rows.slice(0, header), rows[header]!, rows.slice(header + 1), queryColumns)) return header;
  // Lines with a single non-empty cell count as a title above any header.
  const first = rows.findIndex((row) => filledCells(row).length > 1);
  return rows[first]!.cells.length === width && canBeHeader(first) ? first : 0;
}

/** The index of a later row that may be the header, although the evidence is too weak to skip the rows above it. */
export function possibleHeader(rows: readonly string[][], hasEvidentHeader: boolean): number | undefined {
  const hasOnlyNames = (cells: readonly string[]): boolean =>
    new Set(cells).size === cells.length && isText(cells[0]!) && cells.every((cell) => isText(cell) || YEAR.test(cell));
  // pandas leaves the first cell of a header empty, which a title does not.
  const firstOfTable = rows.findIndex((cells) => cells.length < 2 || cells.slice(1).some((cell) => cell.trim() !== ''));
  const at = rows.slice(0, PREAMBLE_ROWS_MAX + 1).findIndex((cells, i) => {
    if (i === 0 || !hasOnlyNames(cells)) return false;
    const below = rows.slice(i + 1);
    return hasEvidentHeader ? below.length > 1 && isTextAboveValues(cells, below) : i === firstOfTable || isTextAboveValues(cells, below);
  });
  return at > 0 ? at : undefined;
}

/** Whether the lines with several cells are prose or label-value pairs, rather than part of a table. */
function arePlainLines(
  above: readonly FirstRow[],
  header: FirstRow,
  rowsBelow: readonly FirstRow[],
  queryColumns: ReadonlySet<string>,
): boolean {
  const below = rowsBelow.map(({ cells }) => cells);
  const names = filledCells(header);
  const lines = above.filter((row) => filledCells(row).length > 1);
  if (lines.some((row) => filledCells(row).length >= names.length || row.cells[0]!.trim() === '' || isTypedValue(row.cells[0]!)))
    return false;
  // A line as wide as the table could be its real header, or a row with empty cells. So it must be set apart, and have fewer filled cells.
  const widest = Math.max(...lines.map((row) => filledCells(row).length));
  const isApart = header.isBelowBlank || lines.every((row) => row.cells[0]!.trim().endsWith(':'));
  const isWider = 2 * below.filter((cells) => filledCells({ cells }).length > widest).length > below.length;
  if (lines.some((row) => row.cells.length === header.cells.length) && !(isApart && isWider)) return false;
  const isName = columnNameTest(queryColumns);
  const [first, ...others] = lines.map(filledCells);
  if (!first || first.every((cell) => isName(cell) || names.includes(cell)) || (isSmallTable(first, others) && !isSummary(lines, header)))
    return false;
  if (names.some(isTypedValue)) return header.isBelowBlank && header.types !== undefined && isValueHeader([header, ...rowsBelow]);
  return header.isBelowBlank || isTextAboveValues(header.cells, below) || 2 * names.filter(isName).length >= names.length;
}

const columnNameTest =
  (queryColumns: ReadonlySet<string>) =>
  (cell: string): boolean =>
    isColumnName(cell) || queryColumns.has(cell.toLowerCase());

/** A title such as `Sales, March 2026` has a space after each comma, unlike the header below it. */
function isSentence(title: FirstRow, header: FirstRow, queryColumns: ReadonlySet<string>): boolean {
  const isSpaced = ({ cells }: FirstRow): boolean => cells.length > 1 && cells.slice(1).every((cell) => /^ \S/.test(cell));
  const [isName, names] = [columnNameTest(queryColumns), filledCells(header)];
  const hasNames = 2 * names.filter(isName).length >= names.length && !names.some(isTypedValue);
  return isSpaced(title) && !isSpaced(header) && hasNames && !filledCells(title).every((cell) => isName(cell) || isTypedValue(cell));
}

/** Bank statements put the opening and closing balance above the transactions. */
const isSummary = (lines: readonly FirstRow[], header: FirstRow): boolean =>
  header.isBelowBlank && lines.some(({ cells }) => /balance|saldo|kontostand|solde/i.test(cells[0]!));

/** Whether the lines form a small table of their own, with names above numbers. */
const isSmallTable = (first: readonly string[], others: readonly string[][]): boolean =>
  others.length > 1 &&
  !first[0]!.endsWith(':') &&
  first.some((cell, i) => !/\d/.test(cell) && others.every((row) => isLocaleNumber(row[i] ?? '')));
