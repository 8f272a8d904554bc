/** Streams a query's result to stdout: as a table for people, or as CSV or JSON for programs. */

import type { QueryColumn, QueryValue } from '../../../services/odps/contract.ts';
import { csvCell } from '../../terminal/csv.ts';
import { JsonList } from '../../terminal/list-output.ts';
import { writeOut } from '../../terminal/stdio.ts';
import { right } from '../../terminal/table.ts';
import { FittingTable } from './fitting-table.ts';

export type SqlFormat = 'table' | 'csv' | 'json';

/** Both methods return false when stdout was closed, as by `| head`. */
export interface SqlOutput {
  add(row: readonly QueryValue[]): Promise<boolean>;
  end(): Promise<boolean>;
}

const NUMERIC_TYPE = /^(U?(TINY|SMALL|BIG|HUGE)?INT(EGER)?|DECIMAL.*|FLOAT|DOUBLE)$/;

export function sqlOutput(format: SqlFormat, columns: readonly QueryColumn[]): SqlOutput {
  if (format === 'json') return jsonOutput(columns);
  if (format === 'csv') return csvOutput(columns);
  const { isTTY, columns: width } = process.stdout;
  const table = new FittingTable(
    columns.map(({ name, type }) => (NUMERIC_TYPE.test(type) ? right(name) : name)),
    isTTY && width ? width : Number.POSITIVE_INFINITY,
    writeOut,
  );
  let isEmpty = true;
  return {
    add: (row) => {
      isEmpty = false;
      return table.add(row.map((value) => textOf(value) ?? 'null'));
    },
    end: () => (isEmpty ? writeOut('no rows\n') : table.end()),
  };
}

function jsonOutput(columns: readonly QueryColumn[]): SqlOutput {
  const list = new JsonList();
  // Result columns can share a name, but JSON keys cannot.
  const keys = uniqueNames(columns.map(({ name }) => name));
  return {
    add: (row) => list.add(Object.fromEntries(columns.map(({ type }, i) => [keys[i], asJsonNumber(row[i]!, type)]))),
    end: () => list.end(),
  };
}

/** Makes duplicates unique: a second `id` becomes `id_1`. */
function uniqueNames(names: readonly string[]): string[] {
  const taken = new Set(names);
  return names.map((name, i) => {
    if (names.indexOf(name) === i) return name;
    let n = 1;
    while (taken.has(`${name}_${n}`)) n++;
    taken.add(`${name}_${n}`);
    return `${name}_${n}`;
  });
}

/** Exact numeric types arrive as strings. Converts them to JSON numbers where that loses no precision. */
function asJsonNumber(value: QueryValue, type: string): QueryValue {
  if (typeof value !== 'string' || !NUMERIC_TYPE.test(type)) return value;
  const digits = value.replace(/^-|\./g, '').replace(/^0+/, '');
  return digits.length <= EXACT_DIGITS && Number.isFinite(Number(value)) ? Number(value) : value;
}

/** A double represents every decimal number of up to this many digits without loss. */
const EXACT_DIGITS = 15;

function csvOutput(columns: readonly QueryColumn[]): SqlOutput {
  const line = (cells: readonly (string | undefined)[]): string => `${cells.map(csvCell).join(',')}\n`;
  let head = line(columns.map(({ name }) => name));
  const write = (text: string): Promise<boolean> => {
    const all = head + text;
    head = '';
    return all === '' ? Promise.resolve(true) : writeOut(all);
  };
  return { add: (row) => write(line(row.map(textOf))), end: () => write('') };
}

function textOf(value: QueryValue): string | undefined {
  if (value === null) return undefined;
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}
