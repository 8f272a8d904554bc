/** Merges what was inferred from each CSV file into one `TableReading`: the table's columns, and each file's dialect and layout (its *form*). */

import { asWarnings, joinNotes } from '../../base/notes.ts';
import { quantity } from '../../base/units.ts';
import type { CsvForm, TableOptions, TableReading } from '../contract.ts';
import { ColumnKinds } from './column-kinds.ts';
import { csvColumns, type FoundColumn } from './csv-columns.ts';
import type { CsvStart } from './csv-start.ts';
import { notesOfFindings } from './findings.ts';
import { isHeaderWithoutRows } from './header.ts';
import { partialColumnNotes } from './partial-columns.ts';
import { possibleHeader } from './preamble.ts';
import { READING_HINTS } from './reading-hints.ts';
import { type RowFinding, rowFindings, totalProblem } from './row-findings.ts';
import type { TotalRow } from './total-rows.ts';
import { renamedNotes, uniqueNames } from './unique-names.ts';
import { mayBeValueHeader } from './value-header.ts';

/** What was inferred from one file. `start` has its dialect, its first rows, and the number of preamble lines above the table (`titles`). */
export interface CsvInspection {
  path: string;
  file: number;
  start: CsvStart;
  /** The types that each column's values fit, excluding the first row. */
  kinds: ColumnKinds[];
  /** The types that the cells of the first row fit. That row may be a header. */
  firstKinds: ColumnKinds[];
  /** The first row that looks like the header of another table. */
  secondHeader: number | undefined;
  /** A certain one is no part of `kinds`. */
  total: TotalRow | undefined;
  /** A total at the end of the file would have been missed. */
  isEndUnseen: boolean;
  /** Some lines have only separators. */
  hasEmptyRows: boolean;
  hasOneRow: boolean;
}

export type CsvResult = { ok: true; reading: TableReading } | { ok: false; problem: string };

/** Whether the files have a header, if the options say so. */
export const givenHeader = ({ header, titleRows, headerRows, table }: TableOptions): boolean | undefined =>
  header ?? (titleRows || headerRows || table ? true : undefined);

/** `inspections` has one entry for each file with rows; `files` is the number of all files. */
export function csvReading(inspections: readonly CsvInspection[], files: number, options: TableOptions): CsvResult {
  const hasHeader = givenHeader(options);
  const headed = hasHeader === undefined ? filesWithHeader(inspections) : new Set(hasHeader ? inspections : []);
  const withData = inspections.filter((each) => !(each.hasOneRow && headed.has(each)));
  // A file with only a header decides nothing, unless all files are like that.
  const deciding = new Set(withData.length > 0 ? withData : inspections);
  // It does name the columns of files without a header, if no other file can.
  const withHeader = withData.some((each) => headed.has(each)) ? withData.filter((each) => headed.has(each)) : [...headed];
  const header = withHeader[0];
  const isOneHeader = new Set(withHeader.map(({ start }) => rowKey(start.rows[0]!))).size === 1;
  const namesByFile: { path: string; names: string[] }[] = [];
  const table = new Columns();
  const forms = new Map<string, number>();
  const formOf = Array.from({ length: files }, () => 0);
  const headerless: string[] = [];
  const maybeHeaded: string[] = [];
  let maybeTitled: { path: string; rows: number } | undefined;
  const renamed = new Set<string>();
  const oddRows: RowFinding[] = [];
  const withPreamble = inspections.filter(({ start }) => start.titles > 0).map(({ path }) => path);
  const withGuessedHeader = hasHeader === undefined ? inspections.filter(({ start }) => start.isHeaderGuessed).map(({ path }) => path) : [];

  for (const inspection of inspections) {
    const { syntax, skip, rows, width } = inspection.start;
    const { path, total, isEndUnseen } = inspection;
    if (total?.label !== undefined && !total.isCertain) return { ok: false, problem: totalProblem(path, total) };
    const hasOwnHeader = headed.has(inspection);
    if (!hasOwnHeader && header) {
      if (!isOneHeader || header.start.width !== width) {
        const found = inspection.hasOneRow ? 'has a single row that may be data' : 'has no header';
        const other = inspection.hasOneRow ? 'a header' : 'one';
        return {
          ok: false,
          problem: `${path} ${found}, and ${header.path} has ${other} with other columns. ${READING_HINTS.separateInputs.job}`,
        };
      }
      headerless.push(path);
    }
    const mayHaveTitle = hasHeader !== false && options.titleRows === undefined && options.headerRows === undefined;
    const headerAt = mayHaveTitle ? possibleHeader(rows, inspection.start.header) : undefined;
    // The warning of a title covers a header of several rows.
    oddRows.push(...rowFindings(inspection, hasHeader !== false && headerAt === undefined && options.headerRows === undefined));
    if (headerAt !== undefined) maybeTitled ??= { path, rows: headerAt };
    else if (
      !hasOwnHeader &&
      !header &&
      hasHeader === undefined &&
      (inspection.firstKinds.every(({ isText, values }) => isText || values === 0) || mayBeValueHeader(rows))
    )
      maybeHeaded.push(path);
    const namesInFile = deciding.has(inspection) ? namesIn(hasOwnHeader ? rows[0]! : (header?.start.rows[0] ?? []), width) : [];
    const names = uniqueNames(namesInFile);
    if (names.length > 0) namesByFile.push({ path, names });
    for (const note of renamedNotes(namesInFile, names)) renamed.add(note);
    const columns = names.map((name, cell) =>
      table.add(name, hasOwnHeader ? [inspection.kinds[cell]] : [inspection.kinds[cell], inspection.firstKinds[cell]]),
    );
    const totals = { ...(total?.isCertain && { totalRow: total.row }), ...(isEndUnseen && { isEndUnseen }) };
    const form = JSON.stringify({ ...syntax, skip, header: hasOwnHeader, columns, ...totals } satisfies CsvForm);
    formOf[inspection.file] = forms.get(form) ?? forms.size;
    forms.set(form, formOf[inspection.file]!);
  }
  const delimiters = new Set([...deciding].map(({ start }) => start.syntax.delimiter));
  const locations = oddRows.flatMap(({ location }) => location ?? []);
  const { columns, ...columnNotes } = csvColumns(table.list(), delimiters, options, locations);
  const withEmptyRows = inspections.filter(({ hasEmptyRows }) => hasEmptyRows).map(({ path }) => path);
  const preambleLines = inspections.reduce((most, { start }) => Math.max(most, start.titles), 0);
  // Unless its cells name the table's columns, a row that was taken for a header may be data.
  const leftOut = (hasHeader ? [] : inspections)
    .filter((each) => !deciding.has(each) && !namesIn(each.start.rows[0]!, each.start.width).every((name) => table.has(name)))
    .map(({ path }) => path);
  const preamble =
    withPreamble.length > 0
      ? [
          `what stands above the table in ${listOf(withPreamble)} is left out${preambleLines > 1 ? `, up to ${preambleLines} lines; if they are rows, ${READING_HINTS.noHeader.job}` : ''}`,
        ]
      : [];
  const notes = joinNotes(
    notesOfFindings(oddRows),
    // A single line is a title, but several may be rows.
    preambleLines > 1 ? asWarnings(preamble) : preamble,
    asWarnings(
      headerless.length > 0 ? [`${filesHave(headerless)} no header, and ${isOrAre(headerless)} read with that of ${header!.path}`] : [],
    ),
    asWarnings(
      leftOut.length > 0
        ? [
            `the only row of ${listOf(leftOut)} looks like a header with other columns, and is left out; if it is data, add a header above it`,
          ]
        : [],
    ),
    asWarnings(
      maybeHeaded.length > 0
        ? [
            `nothing shows that the first row of ${listOf(maybeHeaded)} is a header, so it is data; if it is one, ${READING_HINTS.header.job}`,
          ]
        : [],
    ),
    asWarnings(
      withGuessedHeader.length > 0
        ? [
            `the first row of ${listOf(withGuessedHeader)} is taken for a header, because its numbers look like years; if it is data, ${READING_HINTS.noHeader.job}, and otherwise set it to true`,
          ]
        : [],
    ),
    asWarnings(
      maybeTitled
        ? [
            `${maybeTitled.path} may have ${quantity(maybeTitled.rows, 'row')} of a title above its header, which is then read as data; ${READING_HINTS.titleRows.job} with ${maybeTitled.rows} if so, and with 0 if not. For a header of several rows, ${READING_HINTS.headerRows.job}`,
          ]
        : [],
    ),
    withEmptyRows.length > 0 ? [`rows of only separators in ${listOf(withEmptyRows)} are left out, like blank lines`] : [],
    asWarnings([...renamed, ...partialColumnNotes(namesByFile)]),
    columnNotes,
  );
  return {
    ok: true,
    reading: {
      columns,
      forms: [...forms.keys()].map((form) => JSON.parse(form) as CsvForm),
      ...(withData.length === 0 && { isEmpty: true }),
      ...(forms.size > 1 ? { formOf } : {}),
      ...notes,
    },
  };
}

function filesWithHeader(inspections: readonly CsvInspection[]): Set<CsvInspection> {
  const repeated = repeatedRows(inspections);
  const isEvident = ({ start }: CsvInspection): boolean => start.header || repeated.has(rowKey(start.rows[0]!));
  // A file of one row has no values to compare that row with, so those of another file stand in.
  const below = inspections.find((each) => !each.hasOneRow && isEvident(each))?.start.rows.slice(1) ?? [];
  return new Set(inspections.filter((each) => isEvident(each) || (each.hasOneRow && isHeaderWithoutRows(each.start.rows[0]!, below))));
}

/** Finds first rows that several files share, which must be headers. */
function repeatedRows(inspections: readonly CsvInspection[]): Set<string> {
  const seen = new Set<string>();
  const repeated = new Set<string>();
  for (const { start, firstKinds } of inspections) {
    const key = rowKey(start.rows[0]!);
    // A row with numbers is not a header.
    if (seen.has(key) && firstKinds.every(({ isText }) => isText)) repeated.add(key);
    seen.add(key);
  }
  return repeated;
}

const rowKey = (row: readonly string[]): string => JSON.stringify(row);

const listOf = (paths: readonly string[]): string =>
  paths.length > 2 ? `${paths[0]} and ${quantity(paths.length - 1, 'other file')}` : paths.join(' and ');
const filesHave = (paths: readonly string[]): string => `${listOf(paths)} ${paths.length === 1 ? 'has' : 'have'}`;
const isOrAre = (paths: readonly string[]): string => (paths.length === 1 ? 'is' : 'are');

/** The columns of all files. Names that differ only in case are one column, as in SQL. */
class Columns {
  readonly #columns = new Map<string, { name: string; index: number; kinds: ColumnKinds }>();

  add(name: string, kinds: readonly (ColumnKinds | undefined)[]): number {
    const key = name.toLowerCase();
    const column = this.#columns.get(key) ?? { name, index: this.#columns.size, kinds: new ColumnKinds() };
    this.#columns.set(key, column);
    for (const each of kinds) if (each) column.kinds.merge(each);
    return column.index;
  }

  has(name: string): boolean {
    return this.#columns.has(name.toLowerCase());
  }

  list(): FoundColumn[] {
    return [...this.#columns.values()];
  }
}

/** As in DuckDB, an empty header cell gets a name such as `column3`. */
function namesIn(header: readonly string[], width: number): string[] {
  const digits = String(width - 1).length;
  return Array.from({ length: width }, (_, i) => header[i]?.trim() || `column${String(i).padStart(digits, '0')}`);
}
