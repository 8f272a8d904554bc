/**
 * Finds the start of a row in the middle of a CSV file. A line break there either ends a row or is inside quotes. Both readings are parsed: one that
 * gives invalid rows is wrong, and where both have a row boundary, it is certain.
 *
 * One guess remains: quotes that don't close within the window are taken to be none. If that is wrong, the reader of the range before fails on its
 * open quote. So ranges that are all read without an error have exactly the file's rows.
 */
import type { CsvForm } from '../contract.ts';
import { CsvCells } from './csv-cells.ts';
import { rowProblem } from './csv-row-problem.ts';

const NEWLINE = 0x0a;
const QUOTE = 0x22;

/** @param window is overwritten. @returns an offset in it, unless there is doubt */
export function findRowStart(window: Uint8Array, form: CsvForm): number | undefined {
  const newline = window.indexOf(NEWLINE);
  // Any text looks like a table with one column.
  if (newline < 0 || form.columns.length < 2) return undefined;
  const outside = rowEnds(window, newline + 1, form);
  window[newline] = QUOTE;
  const cells = new CsvCells(form);
  const end = cells.next(window, newline, window.length, false);
  const inside = end < 0 ? (hasClosedQuote(cells) ? [] : undefined) : cells.problem ? undefined : rowEnds(window, end, form);
  if (!outside || !inside) return (outside ?? inside)?.[0];
  const ends = new Set(inside);
  return outside.find((each) => ends.has(each));
}

const hasClosedQuote = ({ count, problem }: CsvCells): boolean => count > 0 && !problem;

/** Undefined if a row is invalid. */
function rowEnds(bytes: Uint8Array, start: number, form: CsvForm): number[] | undefined {
  const [cells, ends] = [new CsvCells(form), [] as number[]];
  for (
    let at = cells.next(bytes, start, bytes.length, false);
    at >= 0 && cells.count > 0;
    at = cells.next(bytes, at, bytes.length, false)
  ) {
    if (rowProblem(cells, form.columns.length)) return undefined;
    ends.push(at);
  }
  return ends;
}
