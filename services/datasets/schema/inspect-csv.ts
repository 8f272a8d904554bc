import { buffer } from 'node:stream/consumers';
import { quantity } from '../../base/units.ts';
import { DatasetError, type TableOptions } from '../contract.ts';
import { valueCellKinds } from '../core/cell-types.ts';
import { ColumnKinds } from '../core/column-kinds.ts';
import { type CsvInspection, givenHeader } from '../core/csv-reading.ts';
import { rowProblem } from '../core/csv-row-problem.ts';
import { CsvRows } from '../core/csv-rows.ts';
import { CSV_START_BYTES, type CsvStart, sniffCsv, sniffSheet } from '../core/csv-start.ts';
import { READING_HINTS } from '../core/reading-hints.ts';
import { isSecondHeader } from '../core/second-header.ts';
import { END_BYTES, TotalRows } from '../core/total-rows.ts';
import { integerKinds, kindsOf } from '../core/value-kinds.ts';
import type { Sample, TableFile } from './samples.ts';

const EXAMPLE_LENGTH_MAX = 40;

/** What an earlier pass over the file has found out about its totals. */
interface TotalsPass {
  sumsAll?: boolean;
  leftOutRow?: number | undefined;
}

/**
 * Reads a sample of a CSV file, and infers its dialect (`start`) and the types that each column's values fit (`kinds`). The first row may be a
 * header, so its types are kept apart (`firstKinds`); the column names that the query uses help to detect a header. Each column's `spellings` track
 * locale formats. @returns undefined if the file has no rows
 */
export async function inspectCsv(
  file: TableFile,
  fileIndex: number,
  sample: Sample,
  queriedColumns: ReadonlySet<string>,
  options: TableOptions,
): Promise<CsvInspection | undefined> {
  const inspect = (pass: TotalsPass) => inspectOnce(file, fileIndex, sample, queriedColumns, options, pass);
  let found = await inspect({});
  // Only the first rows of a long table were summed.
  if (found?.total && found.maySumAll) found = await inspect({ sumsAll: true });
  if (!found?.total?.isCertain) return found;
  // The label of a total must not turn a column into text.
  const { total } = found;
  return { ...(await inspect({ leftOutRow: total.row }))!, total };
}

async function inspectOnce(
  file: TableFile,
  fileIndex: number,
  sample: Sample,
  queriedColumns: ReadonlySet<string>,
  options: TableOptions,
  pass: TotalsPass,
): Promise<(CsvInspection & { maySumAll: boolean }) | undefined> {
  let head: Uint8Array = Buffer.alloc(0);
  let wanted = CSV_START_BYTES;
  let scan: CsvScan | undefined;
  let bytes = 0;
  const sniff = (isWhole: boolean): CsvStart => {
    if (!file.sheet) return sniffCsv(head, isWhole, queriedColumns, options);
    const marked = file.sheet.names.map((name) => name.trim().toLowerCase());
    return sniffSheet(head, isWhole, new Set([...queriedColumns, ...marked]), options);
  };
  const beginScan = (start: CsvStart): CsvScan => {
    const begun = new CsvScan(file.path, start, givenHeader(options) ?? start.header, pass);
    begun.push(head.subarray(start.skip));
    return begun;
  };
  for await (const part of file.read(0, sample.bytes, options.encoding)) {
    bytes += part.length;
    if (scan) scan.push(part);
    else {
      head = head.length === 0 ? part : Buffer.concat([head, part]);
      if (head.length < wanted) continue;
      const start = sniff(false);
      // Detecting the dialect needs at least two rows to compare. The second may be long, so read more.
      if (start.rows.length > 1) scan = beginScan(start);
      else wanted *= 4;
    }
    if (bytes >= sample.bytes) break;
  }
  // A part of a file can have less text than bytes.
  const isWhole = bytes < sample.bytes && (sample.isWhole || file.isCompressed);
  if (!scan) {
    const start = sniff(isWhole);
    if (start.rows.length === 0 && head.length > 0) assertNoHeaderWanted(file.path, options);
    if (start.rows.length === 0) return undefined;
    scan = beginScan(start);
  }
  scan.end(isWhole);
  const { start, kinds, firstKinds, secondHeader, hasEmptyRows, totals } = scan;
  for (const position of sample.parts) await samplePart(file, position, sample.partBytes, options.encoding, start, kinds);
  const isEndMissing = !isWhole && !options.keepTotals;
  const end = isEndMissing ? await readEnd(file, options) : undefined;
  if (end) totals.addToEnd(end);
  return {
    path: file.path,
    file: fileIndex,
    start,
    kinds,
    firstKinds,
    secondHeader,
    total: options.keepTotals ? undefined : totals.found(isWhole),
    isEndUnseen: isEndMissing && !end,
    maySumAll: isWhole && totals.isFull,
    hasEmptyRows,
    hasOneRow: isWhole && scan.rows === 1,
  };
}

function assertNoHeaderWanted(path: string, { titleRows, headerRows = 1 }: TableOptions): void {
  const header = headerRows > 1 ? `header of ${headerRows} rows` : 'header';
  if (titleRows) throw new DatasetError('InputCorrupt', `${path} has no ${header} below its ${quantity(titleRows, 'title row')}`);
  if (headerRows > 1) throw new DatasetError('InputCorrupt', `${path} has no ${header}`);
}

/** @returns undefined if the file can be read only from its beginning */
async function readEnd(file: TableFile, { encoding }: TableOptions): Promise<Uint8Array | undefined> {
  if (file.isCompressed) return undefined;
  const end = await buffer(file.read(Math.max(1, file.size - END_BYTES), END_BYTES, encoding));
  // The line break keeps the last row of the sample apart.
  return end.length > 0 ? Buffer.concat([Buffer.from('\n'), end]) : undefined;
}

class CsvScan {
  readonly start: CsvStart;
  readonly kinds: ColumnKinds[];
  readonly firstKinds: ColumnKinds[];
  /** The first row that looks like the header of another table. */
  secondHeader: number | undefined;
  readonly totals: TotalRows;
  rows = 0;
  readonly #rows: CsvRows;

  constructor(path: string, start: CsvStart, hasHeader: boolean, { sumsAll, leftOutRow }: TotalsPass) {
    this.start = start;
    this.totals = new TotalRows(start.syntax, start.width, { sumsAll });
    const columns = (): ColumnKinds[] => Array.from({ length: start.width }, () => new ColumnKinds());
    this.kinds = columns();
    this.firstKinds = columns();
    this.#rows = new CsvRows(start.syntax, (bytes) => {
      const { cells, row } = this.#rows;
      if (row === leftOutRow) return;
      const problem = rowProblem(cells, start.width);
      if (problem) {
        const advice = row === 1 && cells.count < start.width ? `; if it is a title, ${READING_HINTS.titleRows.job}` : '';
        throw new DatasetError('InputCorrupt', `${path}, row ${row}: ${problem}${advice}`);
      }
      if (row > 1 && this.secondHeader === undefined && isSecondHeader(cells, bytes, start, this.kinds)) this.secondHeader = row;
      if (row > 1 || !hasHeader) this.totals.add(cells, bytes, row);
      this.rows++;
      addKinds(this.#rows, bytes, row === 1 ? this.firstKinds : this.kinds, `${path}, row ${row}`);
    });
  }

  get hasEmptyRows(): boolean {
    return this.#rows.cells.hasEmptyRows;
  }

  push(part: Uint8Array): void {
    this.#rows.push(part);
    this.totals.addToEnd(part);
  }

  end(isWhole: boolean): void {
    if (isWhole) this.#rows.push(Buffer.alloc(0), 0, 0, true);
  }
}

function addKinds({ cells }: CsvRows, bytes: Uint8Array, kinds: readonly ColumnKinds[], where: string): void {
  for (let i = 0; i < kinds.length; i++) {
    const column = kinds[i]!;
    const start = cells.starts[i]!;
    const end = cells.ends[i]!;
    if (start === end) continue;
    const wasText = column.isText;
    if (cells.isValue(bytes, i)) column.addValueCell(valueCellKinds(bytes, start, end));
    else {
      const found = wasText ? 0 : kindsOf(bytes, start, end);
      column.spellings.add(found, bytes, start, end);
      if (!column.dates.isSettled) column.dates.add(String(bytes.subarray(start, end)), wasText ? kindsOf(bytes, start, end) : found);
      column.add(wasText && !column.isMixed ? integerKinds(bytes, start, end) : found);
    }
    if (column.isText && !wasText)
      column.example = `${JSON.stringify(String(bytes.subarray(start, Math.min(end, start + EXAMPLE_LENGTH_MAX))))} in ${where}`;
  }
}

/** Adds a range in the middle of the file to `kinds`. A range that starts inside a quoted value has malformed rows, and is ignored. */
async function samplePart(
  file: TableFile,
  position: number,
  length: number,
  encoding: string | undefined,
  { syntax, width }: CsvStart,
  kinds: readonly ColumnKinds[],
): Promise<void> {
  const found = kinds.map(() => new ColumnKinds());
  let mismatches = 0;
  const rows = new CsvRows(syntax, (bytes) => {
    if (rows.row === 1) return; // the tail of a partial row
    if (rowProblem(rows.cells, width)) mismatches++;
    else addKinds(rows, bytes, found, `${file.path}, about ${position} bytes from its beginning`);
  });
  for await (const part of file.read(position, length, encoding)) rows.push(part);
  if (mismatches === 0) for (const [i, column] of found.entries()) kinds[i]!.merge(column);
}
