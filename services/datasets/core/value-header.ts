/** Detects a header whose names are values, such as the months of a budget. The types of a sheet's cells prove it, and in CSV it is only likely. */
import { type CellType, cellTypeOf } from './cell-types.ts';
import { isColumnName, isMissing, isText, YEAR } from './header.ts';

export interface TypedRow {
  cells: readonly string[];
  /** Absent for CSV. */
  types?: readonly CellType[] | undefined;
}

interface Column {
  name: string;
  nameType: CellType;
  values: string[];
  /** Absent unless all values have the same. */
  type: CellType | undefined;
}

/** Censuses are this far apart. */
const YEARS_APART_MAX = 10;

/** Whether the first row's cells have other types than their columns, or are years above other numbers. */
export const isValueHeader = (rows: readonly TypedRow[]): boolean => valueHeaderEvidence(rows) !== undefined;

/** What shows that the first row is a header. Years are only a hint, since a row of data may have such numbers too. */
export function valueHeaderEvidence([first, ...below]: readonly TypedRow[]): 'types' | 'years' | undefined {
  if (!first) return undefined;
  const columns = columnsOf(first, below).filter(({ type, nameType }) => type !== undefined && (type !== 'text' || nameType !== 'text'));
  if (new Set(columns.map(({ name }) => name)).size < columns.length) return undefined;
  const alike = columns.filter(({ type, nameType }) => type === nameType);
  if (alike.length > 0) return areYearsAboveOthers(alike) ? 'years' : undefined;
  const hasDateAboveNumbers = columns.some(({ type, nameType }) => nameType === 'date' && type === 'number');
  return columns.length > 1 || hasDateAboveNumbers ? 'types' : undefined;
}

/** Whether the first row may be a header although it has values, as in `size,10,20`. */
export function mayBeValueHeader(rows: readonly (readonly string[])[]): boolean {
  if (isValueHeader(rows.map((cells) => ({ cells })))) return true;
  const isCorner = ([cell = '']: readonly string[]): boolean => cell.trim() === '' || isColumnName(cell.trim());
  const [first, ...below] = rows;
  if (!first || below.length === 0 || !isCorner(first) || below.some(isCorner)) return false;
  const names = first.slice(1).filter((cell) => cell !== '');
  return names.length > 1 && names.every((name, i) => i === 0 || Number(name) > Number(names[i - 1]));
}

function columnsOf(first: TypedRow, below: readonly TypedRow[]): Column[] {
  const isFilled = ({ cells }: TypedRow, i: number): boolean => Boolean(cells[i]) && !isMissing(cells[i]!);
  const typeAt = ({ cells, types }: TypedRow, i: number): CellType => types?.[i] ?? cellTypeOf(cells[i]!);
  return first.cells.flatMap((name, i) => {
    if (!isFilled(first, i)) return [];
    const filled = below.filter((row) => isFilled(row, i));
    const values = filled.map(({ cells }) => cells[i]!);
    const [type, other] = new Set(filled.map((row) => typeAt(row, i)));
    // Text such as `12` or `1,5` may stand for a value.
    const isClear = other === undefined && (type !== 'text' || values.every(isText));
    return { name, nameType: typeAt(first, i), values, type: isClear ? type : undefined };
  });
}

function areYearsAboveOthers(columns: readonly Column[]): boolean {
  const isYear = (cell: string): boolean => YEAR.test(cell);
  if (columns.length < 2 || !columns.every(({ name }) => isYear(name))) return false;
  const years = columns.map(({ name }) => Number(name));
  const areClose = years.slice(1).every((year, i) => Math.abs(year - years[i]!) <= YEARS_APART_MAX);
  return areClose && columns.every(({ values }) => 2 * values.filter(isYear).length < values.length);
}
