/** Decides which cells of a sheet are the table: those that the user chose, without the rows that the workbook marks as no data. */
import { DatasetError } from '../contract.ts';
import { type CellArea, overlaps } from '../core/cell-area.ts';
import type { Finding } from '../core/findings.ts';
import { READING_HINTS } from '../core/reading-hints.ts';
import type { MarkedTable, Sheet } from './workbook.ts';

export interface ChosenCells {
  area: CellArea;
  leftOut: CellArea[];
  /** The names in a marked header. */
  names: string[];
  /** The area of the first formatted table. */
  firstTable?: CellArea;
  findings: Omit<Finding, 'path'>[];
}

export const namesOf = (named: readonly { name: string }[]): string => named.map(({ name }) => JSON.stringify(name)).join(', ');
export const hasName = ({ name }: { name: string }, wanted: string): boolean => name.toLowerCase() === wanted.toLowerCase();

/** @param where what has these sheets, for messages. Errors: InputCorrupt. */
export function findTable(where: string, sheets: readonly Sheet[], wanted: string): { sheet: Sheet; table: MarkedTable } {
  const all = sheets.flatMap((sheet) => sheet.tables.map((table) => ({ sheet, table })));
  const found = all.find(({ table }) => hasName(table, wanted));
  if (found) return found;
  const others = all.length > 0 ? `only ${namesOf(all.map(({ table }) => table))}` : `nor any other; ${READING_HINTS.range.job}`;
  throw new DatasetError('InputCorrupt', `${where} has no table "${wanted}", ${others}`);
}

/** @param where the file and the sheet, for messages */
export function chooseCells(where: string, marked: readonly MarkedTable[], area: CellArea): ChosenCells {
  const tables = marked.filter((table) => overlaps(table.area, area)).sort((a, b) => a.area.top - b.area.top);
  const [first, ...later] = tables;
  if (!first) return { area, leftOut: [], names: [], findings: [] };
  const withTotals = tables.filter((table) => table.totalsRows > 0 && overlaps(totalsOf(table), area));
  const continuing = later.filter((table) => hasSameColumns(table, first) && overlaps(headerOf(first), area));
  const findings: ChosenCells['findings'] = [];
  if (withTotals.length > 0)
    findings.push({ cause: 'marked totals', text: `${where}: the totals row of ${namesOf(withTotals)} is left out`, isWarning: false });
  if (continuing.length > 0)
    findings.push({
      cause: 'marked header',
      text: `${where}: the header of ${namesOf(continuing)} repeats that of ${namesOf([first])}, and is left out`,
      isWarning: false,
    });
  if (continuing.length < later.length)
    findings.push({
      cause: 'several tables',
      text: `${where} has the tables ${namesOf(tables)}, which are read as one`,
      advice: READING_HINTS.table.job,
      isWarning: true,
    });
  const names = overlaps(headerOf(first), area) && first.headerRows > 0 ? first.columns : [];
  return { area, leftOut: [...withTotals.map(totalsOf), ...continuing.map(headerOf)], names, firstTable: first.area, findings };
}

const headerOf = ({ area, headerRows }: MarkedTable): CellArea => ({ ...area, bottom: area.top + headerRows - 1 });
const totalsOf = ({ area, totalsRows }: MarkedTable): CellArea => ({ ...area, top: area.bottom - totalsRows + 1 });

const hasSameColumns = (a: MarkedTable, b: MarkedTable): boolean =>
  a.area.left === b.area.left && a.headerRows > 0 && b.headerRows > 0 && JSON.stringify(a.columns) === JSON.stringify(b.columns);
