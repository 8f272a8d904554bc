/** Finds the CSV columns whose dates or numbers are in the format (*spelling*) that the user specified, such as `31.12.2024` and `1.234,50`. */
import type { TableColumn, TableOptions } from '../contract.ts';
import type { ColumnKinds } from './column-kinds.ts';
import { exampleIn, looksLikeDate } from './conversion-hints.ts';
import { numberPattern } from './number-spellings.ts';

const DATES = /^(date|timestamp)/i;
const FRACTIONS = /^(decimal|numeric|double|float|real)/i;
export const INTEGER_TYPE = /^u?(tiny|small|big|huge)?int/i;
const TIME_SPECIFIER = /%-?[HIMSTXc]/;

const isNumberType = (type: string): boolean => FRACTIONS.test(type) || INTEGER_TYPE.test(type);

/**
 * Applies the user's format to a column (as `written`) if the user declared a date or number type for it. Otherwise, type inference quotes the sample
 * value that made a column text (`because`), and the format applies if that value matches it. If the user gives a number type but no separators, the
 * format inferred for the column's alternative type (`alsoWritten`, `also`) is used.
 */
export function withGivenFormat(column: TableColumn, kinds: ColumnKinds, options: TableOptions): TableColumn {
  const { name } = column;
  const givenType = Object.entries(options.types ?? {}).find(([each]) => each.toLowerCase() === name.toLowerCase())?.[1];
  const { dateFormat, thousands } = options;
  const example = exampleIn(column.because ?? '');
  if (dateFormat !== undefined) {
    // A date such as 2024-01-02 was inferred as year-month-day, but the user's format may say year-day-month.
    const isDate = looksLikeDate(example) || (DATES.test(column.type) && dateFormat.startsWith('%Y-%d'));
    const type = givenType ?? (isDate ? (TIME_SPECIFIER.test(dateFormat) || kinds.hasTimestampCells ? 'TIMESTAMP' : 'DATE') : '');
    if (DATES.test(type)) return { name, type, written: { dateFormat } };
  }
  if (options.decimal === undefined && thousands === undefined)
    return column.alsoWritten && givenType && isNumberType(givenType) ? { name, type: givenType, written: column.alsoWritten } : column;
  const written = { decimal: options.decimal ?? (thousands === '.' ? ',' : '.'), thousands: thousands ?? '' };
  // With dots as thousands separators, 1.234 was inferred as an ordinary decimal.
  const hasDots = written.decimal === ',' && FRACTIONS.test(column.also ?? column.type);
  if (hasDots && thousands !== '.' && givenType === undefined && column.type !== 'VARCHAR') {
    const areOfNumberCells = kinds.valueCells > 0 && !kinds.spellings.hasFractions;
    if (areOfNumberCells) return { name, type: 'DOUBLE', written };
    return { name, type: 'VARCHAR', because: 'its dots, which are neither the decimal separator nor that of thousands' };
  }
  // Require a separator in the example: a column of plain digits is inferred as text only if it holds codes.
  const matchesFormat = /\d\D\d/.test(example) && new RegExp(`^${numberPattern(written)}$`).test(example);
  const type = givenType ?? ((hasDots && thousands === '.') || matchesFormat ? 'DOUBLE' : '');
  return isNumberType(type) ? { name, type, written } : column;
}
