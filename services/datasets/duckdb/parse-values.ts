import { quoted } from '../../base/sql-quote.ts';
import type { NumberSpelling, Spelling, TableColumn } from '../contract.ts';
import { INTEGER_TYPE } from '../core/given-spelling.ts';
import { numberPattern } from '../core/number-spellings.ts';

/** A double represents every number of this many digits exactly. */
const DOUBLE_DIGITS = 15;

/** SQL that parses a cell (the SQL expression `text`) as a date or number in the format `spelling`, and fails on any other value. */
export function parseFormatted(text: string, column: TableColumn, spelling: Spelling): string {
  const value = `trim(${text})`;
  const [read, wanted] =
    'dateFormat' in spelling
      ? [`try_strptime(${value}, ${quoted(spelling.dateFormat)})`, `date in the format ${spelling.dateFormat}`]
      : [parseNumberSql(value, column, spelling), describeExpected(column)];
  const failure = `error(${quoted(`column ${column.name}: `)} || ${text} || ${quoted(` is no ${wanted}`)})`;
  return `case when ${text} is not null then coalesce(${read}, ${failure}) end`;
}

/** Describes the expected value, for an error message. `isNeeded`: a text column that the query converts. `isGiven`: the user set the type. */
function describeExpected({ type, isGiven, isNeeded }: TableColumn): string {
  if (isNeeded) return `${type} like the values in the samples; set the type of the column, and its decimal and thousands separators`;
  return `${type} in the given spelling${isGiven ? '' : `, with at most ${DOUBLE_DIGITS} digits`}`;
}

/** SQL that normalizes a formatted number. It yields null if the number is invalid, or if an inferred type (not `isGiven`) would round it. */
function parseNumberSql(value: string, { type, isGiven }: TableColumn, spelling: NumberSpelling): string {
  const plain = `replace(replace(${value}, ${quoted(spelling.thousands)}, ''), ${quoted(spelling.decimal)}, '.')`;
  const scale = isGiven ? undefined : /^DECIMAL\(\d+,(\d+)\)$/.exec(type)?.[1];
  const fraction = INTEGER_TYPE.test(type) ? '0+' : scale ? `[0-9]{0,${scale}}0*` : undefined;
  const fits = type === 'DOUBLE' && !isGiven ? ` and length(regexp_replace(${value}, '[^0-9]', '', 'g')) <= ${DOUBLE_DIGITS}` : '';
  return `case when regexp_full_match(${value}, ${quoted(numberPattern(spelling, fraction))})${fits} then ${plain} end`;
}

/** Wraps the SQL `text` to fail on a value such as 7.5 in a column that the user declared as integer, which DuckDB would round. */
export function refuseRounding(text: string, { name, type, isGiven }: TableColumn): string {
  if (!isGiven || !/^(u?\w*int\d*|u?integer)$/i.test(type)) return text;
  return `case when regexp_matches(${text}, '\\.[0-9]*[1-9]') then error(${quoted(`column ${name}: `)} || ${text} || ${quoted(` is no ${type}`)}) else ${text} end`;
}
