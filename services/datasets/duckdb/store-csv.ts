import { type CsvForm, DatasetError, type TableColumn } from '../contract.ts';
import { valueCellKinds } from '../core/cell-types.ts';
import { typeCheckOf } from '../core/column-kinds.ts';
import { rowProblem } from '../core/csv-row-problem.ts';
import { CsvRows, ROW_BYTES_MAX } from '../core/csv-rows.ts';
import { NO_BYTES } from '../core/memory.ts';
import { pathValue } from '../core/path-columns.ts';
import { totalProblem } from '../core/row-findings.ts';
import { TotalRows } from '../core/total-rows.ts';
import { typeMismatch } from '../core/type-mismatch.ts';
import { kindsOf } from '../core/value-kinds.ts';
import type { InputSlice } from '../files/input-files.ts';
import type { InputCounts } from '../files/open-input.ts';
import { TextTable } from './text-table.ts';

/** Numeric types, which can be widened to double if a number does not fit. */
const NUMBERS = /^(BIGINT|DECIMAL|DOUBLE)/;
const EMPTY_FORM: CsvForm = { delimiter: '', skip: 0, header: false, columns: [0] };
const VALUE_LENGTH_MAX = 60;

/** Precedes a sheet's value cell in a stored column that is parsed in a locale's format, since that format is only for text. */
export const VALUE_CELL_TAG = 0;

/** A column's name in the stored table, where all columns are text. */
export const storedName = (columnIndex: number): string => `c${columnIndex}`;

/**
 * Parses slices of CSV files in each file's dialect (`formOf`), and writes them to a local Parquet file at `path` for DuckDB. Column types may have
 * been inferred from samples, so each value is checked against its type, unless the column has a locale's number or date format (`written`). `input`
 * is the table's name, for messages. A column's value may come from the file's path (`isOfPath`). A column `isNeeded` if the query made it switch to
 * its alternative type, and `isMixed` if its integers appear both as 5 and as 5.0.
 */
export async function storeCsv(
  pieces: AsyncIterable<InputSlice>,
  columns: readonly TableColumn[],
  formOf: (path: string) => CsvForm | undefined,
  path: string,
  counts: InputCounts,
  input: string,
): Promise<void> {
  const mismatches: Mismatches = { types: {} };
  const table = new TextTable(
    path,
    columns.map((_, i) => storedName(i)),
  );
  const typeChecks = columns.map(typeChecksOf);
  let file: CsvFile | undefined;
  for await (const { block, start, end, first, offset, path: source } of pieces) {
    if (first) {
      file?.end();
      file = new CsvFile({ path: source, offset }, formOf(source) ?? EMPTY_FORM, columns, typeChecks, table, counts, mismatches);
    }
    file!.push(block, start, end);
    counts.bytesIn += end - start;
  }
  file?.end();
  table.close();
  if (mismatches.first !== undefined) throw typeMismatch(mismatches.first, { table: input, types: mismatches.types });
}

/** The first value that doesn't fit its column's type, and a suggested type for every such column, so that one rerun fixes all. */
interface Mismatches {
  first?: string;
  types: Record<string, string>;
}

type TypeCheck = ((kinds: number) => boolean) | undefined;

interface TypeChecks {
  text: TypeCheck;
  valueCell: TypeCheck;
}

function typeChecksOf({ type, isNeeded, isGiven, written }: TableColumn): TypeChecks {
  if (!written) {
    const check = typeCheckOf(type, isNeeded === true);
    return { text: check, valueCell: check };
  }
  // Without a check, a type that was inferred from text alone could round a number cell.
  return { text: undefined, valueCell: isGiven ? undefined : (typeCheckOf(type, false) ?? (() => false)) };
}

class CsvFile {
  readonly #path: string;
  readonly #totals: TotalRows | undefined;
  readonly #locate: (row: number) => string;
  readonly #rows: CsvRows;
  readonly #width: number;
  /** Table columns that this file lacks: the index, and the constant to fill in. */
  readonly #missing: (readonly [columnIndex: number, value: Uint8Array])[];
  #skip: number;

  constructor(
    { path, offset }: Pick<InputSlice, 'path' | 'offset'>,
    form: CsvForm,
    columns: readonly TableColumn[],
    typeChecks: readonly TypeChecks[],
    table: TextTable,
    counts: InputCounts,
    mismatches: Mismatches,
  ) {
    const { skip, header, columns: columnIndexes } = offset ? { ...form, skip: 0, header: false } : form;
    this.#locate = (row) => `${path}, row ${row}${offset ? ` after byte ${offset}` : ''}`;
    this.#path = path;
    this.#width = columnIndexes.length;
    this.#totals = form.isEndUnseen && new TotalRows(form, this.#width);
    this.#skip = skip;
    const fixedValue = ({ name, isOfPath }: TableColumn): Uint8Array => (isOfPath ? Buffer.from(pathValue(path, name) ?? '') : NO_BYTES);
    this.#missing = columns.flatMap((column, i) => (columnIndexes.includes(i) ? [] : [[i, fixedValue(column)] as const]));
    this.#rows = new CsvRows(form, (bytes) => {
      const { cells, row } = this.#rows;
      if ((row === 1 && header) || row === form.totalRow) return;
      const problem = rowProblem(cells, this.#width);
      if (problem) throw new DatasetError('InputCorrupt', `${this.#locate(row)}: ${problem}`);
      this.#totals?.add(cells, bytes, row);
      for (let i = 0; i < columnIndexes.length; i++) {
        const columnIndex = columnIndexes[i]!;
        const isEscaped = cells.escaped[i] !== 0;
        const from = isEscaped ? cells.unescaped(bytes, i) : bytes;
        const [start, end] = isEscaped ? [0, cells.textEnd] : [cells.starts[i]!, cells.ends[i]!];
        const isValue = cells.isValue(bytes, i);
        const fits = isValue ? typeChecks[columnIndex]!.valueCell : typeChecks[columnIndex]!.text;
        if (fits && start < end && !fits(isValue ? valueCellKinds(from, start, end) : kindsOf(from, start, end)))
          noteMismatch(mismatches, this.#locate(row), columns[columnIndex]!, from.subarray(start, end));
        if (isValue && columns[columnIndex]!.written) {
          const tagged = Buffer.concat([Uint8Array.of(VALUE_CELL_TAG), from.subarray(start, end)]);
          table.add(columnIndex, tagged, 0, tagged.length);
        } else table.add(columnIndex, from, start, end);
      }
      for (const [columnIndex, value] of this.#missing) table.add(columnIndex, value, 0, value.length);
      table.endRow();
      counts.recordsIn++;
    });
  }

  push(block: Uint8Array, start: number, end: number): void {
    const skipped = Math.min(this.#skip, end - start);
    this.#skip -= skipped;
    this.#totals?.addToEnd(block.subarray(start + skipped, end));
    if (this.#rows.push(block, start + skipped, end)) return;
    throw new DatasetError(
      'InputCorrupt',
      `${this.#locate(this.#rows.row + 1)}: it is longer than ${ROW_BYTES_MAX >> 20} MiB; perhaps a quote is never closed`,
    );
  }

  end(): void {
    this.#rows.push(NO_BYTES, 0, 0, true);
    const total = this.#totals?.found(false);
    if (total) throw new DatasetError('InputCorrupt', totalProblem(this.#path, total));
  }
}

function noteMismatch(mismatches: Mismatches, where: string, { name, type, isMixed }: TableColumn, value: Uint8Array): void {
  mismatches.first ??= `${where}, column ${name}: ${JSON.stringify(String(Buffer.from(value.subarray(0, VALUE_LENGTH_MAX))))} is no ${type}`;
  const isNumber = NUMBERS.test(type) && typeCheckOf('DOUBLE', true)!(kindsOf(value, 0, value.length));
  const text = isMixed ? 'mixed' : 'text';
  if (mismatches.types[name] !== text) mismatches.types[name] = isNumber ? 'double' : text;
}
