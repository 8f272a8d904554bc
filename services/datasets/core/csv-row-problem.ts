import type { CsvCells } from './csv-cells.ts';

/** Explains why a row does not fit a table of `width` columns, or returns undefined. Extra empty cells at the end are allowed. */
export function rowProblem(cells: CsvCells, width: number): string | undefined {
  if (cells.problem) return `${cells.problem.message}, in column ${cells.problem.cell + 1}`;
  if (cells.count === width) return undefined;
  const isLonger = cells.starts.subarray(width, cells.count).some((start, i) => cells.ends[width + i]! > start);
  return cells.count < width || isLonger
    ? `it has ${cells.count} ${cells.count === 1 ? 'cell' : 'cells'}, most rows have ${width}`
    : undefined;
}
