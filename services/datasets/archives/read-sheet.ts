/** Reads the chosen cells of a workbook as typed CSV (core/csv-cells.ts). */
import { DatasetError, type PlannedArchives } from '../contract.ts';
import { hasCell, parseArea, WHOLE_SHEET } from '../core/cell-area.ts';
import type { Finding } from '../core/findings.ts';
import { READING_HINTS } from '../core/reading-hints.ts';
import { type SheetCell, textCell } from './cell-values.ts';
import { type ChosenCells, chooseCells, findTable, hasName, namesOf } from './choose-cells.ts';
import { sheetAsCsv } from './sheet-csv.ts';
import { type SheetContext, type SheetRow, sheetRows } from './sheet-rows.ts';
import { withoutSideTitle } from './side-title.ts';
import { type MarkedTable, openWorkbook, type Sheet, TOO_LARGE, type Workbook } from './workbook.ts';
import { assertAtMost, type ZipEntry } from './zip.ts';

/** What a workbook says beside its cells. Reading fills it in: `names` before the first row, and `findings` by the time it stops. */
export interface SheetFacts {
  /** The names in the header, if the workbook marks one. */
  names: string[];
  findings: Finding[];
}

/** A full sheet of a million rows and 40 columns has about this much XML. */
const SHEET_BYTES_MAX = 2 * 2 ** 30;
const CALCULATE = 'open the workbook in a spreadsheet program, recalculate it, and save it';

/** Errors: InputCorrupt. */
export async function* readSheet(
  path: string,
  entries: readonly ZipEntry[],
  choice: PlannedArchives,
  facts: SheetFacts,
): AsyncGenerator<Buffer> {
  const book = await openWorkbook(path, entries);
  const { sheet, table } = await chooseSheet(book, choice);
  if (!sheet) return;
  const where = whereIn(book, sheet);
  const area = table?.area ?? (choice.range === undefined ? WHOLE_SHEET : parseArea(choice.range)!);
  const cells = chooseCells(where, choice.isTyped ? sheet.tables : [], area);
  facts.names = cells.names;
  facts.findings = cells.findings.map((finding) => ({ ...finding, path }));

  let firstFormula: string | undefined;
  let hasOnlyZeros = true;
  const onFormula: SheetContext['onFormula'] = (cell, result) => {
    if (result === undefined)
      throw new DatasetError('InputCorrupt', `${where}, cell ${cell}: its formula has no stored result; ${CALCULATE}`);
    firstFormula ??= cell;
    hasOnlyZeros &&= result === '0';
  };
  const onTitle = (title: string[]): void =>
    void facts.findings.push({
      cause: 'side title',
      path,
      text: `${where}: the title in ${title.join(', ')} is left out`,
      isWarning: false,
    });
  const all = sheetRows(sheet.entry, { ...book, where, isRead: cellTest(cells), onFormula });
  const rows = cells.firstTable && area === WHOLE_SHEET ? withoutSideTitle(all, cells.firstTable, onTitle) : all;
  const warn = (cause: string, text: string, advice: string): unknown =>
    facts.findings.push({ cause, path, text, advice, isWarning: true });
  let isEmpty = true;
  try {
    for await (const block of sheetAsCsv(table?.headerRows === 0 ? withHeader(table, rows) : rows, where, area, choice.isTyped === true)) {
      isEmpty = false;
      yield block;
    }
    if (isEmpty && choice.range !== undefined) warn('empty range', `${where} has no values in ${choice.range}`, 'check the range');
  } finally {
    // Some libraries store 0 in place of each result.
    if (book.needsCalculation && firstFormula && hasOnlyZeros)
      warn(
        'zeros',
        `${where}: its formulas, such as in ${firstFormula}, all have the result 0, and may never have been calculated`,
        CALCULATE,
      );
  }
}

const whereIn = ({ path }: Workbook, { name }: Sheet): string => `${path}, sheet "${name}"`;

const cellTest =
  ({ area, leftOut }: ChosenCells): SheetContext['isRead'] =>
  (row, column) =>
    hasCell(area, row, column) && !leftOut.some((each) => hasCell(each, row, column));

/** Without a name, only one visible sheet may have data. */
async function chooseSheet(book: Workbook, choice: PlannedArchives): Promise<{ sheet: Sheet | undefined; table?: MarkedTable }> {
  const { path, sheets } = book;
  const wanted = choice.sheet;
  const named = wanted === undefined ? undefined : sheets.find((sheet) => hasName(sheet, wanted));
  if (wanted !== undefined && !named) throw new DatasetError('InputCorrupt', `${path} has no sheet "${wanted}", only ${namesOf(sheets)}`);
  const found =
    choice.table === undefined ? undefined : findTable(named ? whereIn(book, named) : path, named ? [named] : sheets, choice.table);
  const chosen = found?.sheet ?? named;
  const candidates = chosen ? [chosen] : sheets.filter(({ isHidden }) => !isHidden);
  for (const { name, entry } of candidates) assertAtMost(SHEET_BYTES_MAX, [entry], `the sheet "${name}" of ${path}`, TOO_LARGE);
  if (candidates.length === 1) return found ?? { sheet: candidates[0] };
  const filled: Sheet[] = [];
  for (const sheet of candidates) if (await hasData(book, sheet)) filled.push(sheet);
  if (filled.length > 1) throw new DatasetError('InputCorrupt', `${path} has the sheets ${namesOf(filled)}; ${READING_HINTS.sheet.job}`);
  return { sheet: filled[0] };
}

/** A formula without a result is data too. */
async function hasData(book: Workbook, sheet: Sheet): Promise<boolean> {
  const context = { ...book, where: whereIn(book, sheet), isRead: () => true, onFormula: () => {} };
  for await (const rows of sheetRows(sheet.entry, context)) if (rows.length > 0) return true;
  return false;
}

/** A table has names for its columns even if the sheet does not show them. */
async function* withHeader({ area, columns }: MarkedTable, rows: AsyncIterable<SheetRow[]>): AsyncGenerator<SheetRow[]> {
  const cells: SheetCell[] = [];
  for (const [i, name] of columns.entries()) cells[area.left + i] = textCell(name);
  yield [{ number: area.top - 1, cells }];
  yield* rows;
}
