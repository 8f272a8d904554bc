/** Chooses the columns of CSV that have dates and numbers in the spelling that the user has named, such as `31.12.2024` and `1.234,50`. */
import type { TableColumn, TableOptions } from '../contract.ts';
import { numberPattern } from './number-spellings.ts';
import { exampleIn, looksLikeDate } from './other-spellings.ts';

const DATES = /^(date|timestamp)/i;
const FRACTIONS = /^(decimal|numeric|double|float|real)/i;
const WHOLE = /^(u?(tiny|small|big|huge)?int)/i;
/** Codes of `strptime` for a time of day. */
const CLOCK = /%-?[HIMSTXc]/;

const isNumberType = (type: string): boolean => FRACTIONS.test(type) || WHOLE.test(type);

/** A column gets the spelling if its given type asks for it, or if its first value that is no ordinary date or number has it. */
export function inGivenSpelling(column: TableColumn, options: TableOptions): TableColumn {
  const { name } = column;
  const given = Object.entries(options.types ?? {}).find(([each]) => each.toLowerCase() === name.toLowerCase())?.[1];
  const { dateFormat, thousands } = options;
  const example = exampleIn(column.because ?? '');
  if (dateFormat !== undefined) {
    // Dates such as 2024-01-02 can have the day in the middle.
    const isDate = looksLikeDate(example) || (DATES.test(column.type) && dateFormat.startsWith('%Y-%d'));
    const type = given ?? (isDate ? (CLOCK.test(dateFormat) ? 'TIMESTAMP' : 'DATE') : '');
    if (DATES.test(type)) return { name, type, written: { dateFormat } };
  }
  if (options.decimal === undefined && thousands === undefined)
    return column.alsoWritten && given && isNumberType(given) ? { name, type: given, written: column.alsoWritten } : column;
  const written = { decimal: options.decimal ?? (thousands === '.' ? ',' : '.'), thousands: thousands ?? '' };
  // 1.234 looks like an ordinary number.
  const hasPoints = written.decimal === ',' && FRACTIONS.test(column.also ?? column.type);
  if (hasPoints && thousands !== '.' && given === undefined && column.type !== 'VARCHAR')
    return { name, type: 'VARCHAR', because: 'its points, which are neither the decimal separator nor that of thousands' };
  // Digits alone are text only if they are a code.
  const isSpelled = /\d\D\d/.test(example) && new RegExp(`^${numberPattern(written)}$`).test(example);
  const type = given ?? ((hasPoints && thousands === '.') || isSpelled ? 'DOUBLE' : '');
  return isNumberType(type) ? { name, type, written } : column;
}
