/**
 * A column of dates or numbers is inferred as text if it has a non-SQL format or a stray word. Comparing it as text would silently give wrong
 * answers, so these hints tell the user how to convert it. The argument `because` names the value that made it text: `"1,5" in /a.csv, row 2`.
 */
import { quoted } from '../../base/sql-quote.ts';
import type { TableColumn } from '../contract.ts';
import { dayFormatsOf, MONTHS } from './date-formats.ts';
import { READING_HINTS } from './reading-hints.ts';
import { sqlName } from './sql-name.ts';

interface ConversionHint {
  is: string;
  /** SQL conversions for the user to write, with `?` for the column; several if the format is ambiguous. `is` continues a sentence about the value. */
  write: string[];
  /** The advice for a column with value cells, if `write` would change or refuse those. */
  option?: string;
}

export interface Conversion {
  /** Equal for columns that need the same conversion. */
  cause: string;
  /** Continues "text, because". */
  reason: string;
  advice: string;
}

/** Placeholders for missing values, and labels of total rows. */
const NO_VALUE = /^(#?n[/.]?a\.?|#\w+[!?/]*\w*|null|none|nil|unknown|missing|[-?.]+|(grand |sub)?total:?|sum|summe|gesamt|合计|总计)$/i;

/** The value of `because`, instead of an example, for a column with values such as `1.000`. */
export const AMBIGUOUS_DOTS = 'its dots, which can separate thousands or decimals in a table with decimal commas';
const DOTS_HINT: ConversionHint = { is: '', write: ["replace(?, '.', '')::double", '?::double'], option: READING_HINTS.separators.job };

/**
 * How to convert a text column, if there is a way.
 * @param otherType the type of its value cells, or else of the values before the example
 * @param isMostlyTyped at least half of its cells are value cells, so that any word among them is out of place
 */
export function conversionOf(column: TableColumn, otherType?: 'DOUBLE' | 'TIMESTAMP', isMostlyTyped = false): Conversion | undefined {
  const { because = '' } = column;
  const value = exampleIn(because);
  // Codes such as A12 stand among numbers on purpose.
  const isStray = NO_VALUE.test(value) || (isMostlyTyped && !/^\S*\d\S*$/.test(value));
  const strayHint = otherType && isStray ? strayWordHint(because, otherType) : undefined;
  const hint = because === AMBIGUOUS_DOTS ? DOTS_HINT : (dateHint(value) ?? numberHint(value) ?? strayHint);
  if (!hint) return undefined;
  const reason = hint === DOTS_HINT ? `of ${because}` : `${because} ${hint.is}`;
  // Words among values are mostly the names in a header, which differ in each column.
  const isName = hint === strayHint && !NO_VALUE.test(value) && /\p{L}\p{L}/u.test(value);
  return { cause: isName ? 'words' : adviceOf({ ...column, name: 'column' }, hint), reason, advice: adviceOf(column, hint) };
}

/** Explains why a query can't calculate with a text column, and suggests a conversion. */
export function explainTextColumn(column: TableColumn, wanted: 'DOUBLE' | 'TIMESTAMP'): string {
  const { name, because = '' } = column;
  const value = exampleIn(because);
  const hint = dateHint(value) ?? numberHint(value);
  const cause = `${name} is text because of ${because}`;
  if (because === AMBIGUOUS_DOTS) return `${cause}; ${adviceOf(column, DOTS_HINT)}`;
  if (hint) return `${cause}, which ${hint.is}; ${adviceOf(column, hint)}`;
  return NO_VALUE.test(value) ? `${cause}; to read it as null, ${adviceOf(column, strayWordHint(because, wanted))}` : cause;
}

function adviceOf({ name, hasValueCells }: TableColumn, { write, option }: ConversionHint): string {
  if (hasValueCells && option) return option;
  return `write ${write.map((conversion) => conversion.replace('?', () => sqlName(name))).join(' or ')}`;
}

/** Extracts the quoted example value from `because`. */
export const exampleIn = (because: string): string => valueIn(because).trim();

function valueIn(because: string): string {
  const [quoted] = /^"(?:[^"\\]|\\.)*"/s.exec(because) ?? [];
  return quoted === undefined ? '' : (JSON.parse(quoted) as string);
}

export const looksLikeDate = (value: string): boolean => dateHint(value) !== undefined;

/** Suggests `nullif` rather than `try_cast`, which would also silently drop numbers in another format. */
const strayWordHint = (because: string, type: 'DOUBLE' | 'TIMESTAMP'): ConversionHint => ({
  is: `is none of its ${type === 'DOUBLE' ? 'numbers' : 'dates'}`,
  write: [`nullif(?, ${quoted(valueIn(because))})::${type.toLowerCase()}`],
  // A sentence is a footnote rather than a placeholder.
  ...(/\S \S+ \S/.test(valueIn(because)) && { option: READING_HINTS.range.job }),
});

export const isPlaceholder = (value: string): boolean => NO_VALUE.test(value);

function dateHint(value: string): ConversionHint | undefined {
  const formats = dayFormatsOf(value);
  if (formats.length === 0) return undefined;
  return {
    is: describeDate(value, formats),
    write: formats.map((format) => `strptime(?, '${format}')`),
    option: READING_HINTS.dateFormat.job,
  };
}

function describeDate(value: string, formats: readonly string[]): string {
  if (/%b/i.test(formats[0]!)) return 'is a date with a name in it';
  if (formats.length === 1) return `is a date with the ${formats[0]!.startsWith('%d') ? 'day' : 'month'} first`;
  const [a = 0, b = 0] = value.match(/\d+/g)!.map(Number);
  return a === b ? 'is a date, and does not show whether the day comes first' : `can be ${a} ${MONTHS[b - 1]} or ${b} ${MONTHS[a - 1]}`;
}

const COMMA = "replace(?, ',', '.')::double";
const NO_COMMAS = "replace(?, ',', '')::double";
/** Removes only separators that precede three digits, so that a stray 1.5 does not become 15. */
const GROUPS_AND_COMMA = "replace(regexp_replace(?, '[^0-9,+-]([0-9]{3})', '\\1', 'g'), ',', '.')::double";

function numberHint(value: string): ConversionHint | undefined {
  const number = value.replace(/^[-+]/, '');
  if (/^[1-9]\d{0,2},\d{3}$/.test(number))
    return { is: `can be ${number.replace(',', '.')} or ${number.replace(',', '')}`, write: [COMMA, NO_COMMAS] };
  if (/^\d+,\d+$/.test(number)) return { is: 'has a decimal comma', write: [COMMA] };
  if (/^\d{1,3}(,\d{3})+(\.\d+)?$/.test(number)) return { is: 'has commas between thousands', write: [NO_COMMAS] };
  if (/^\d{1,3}([.'\s]\d{3})+,\d+$/.test(number))
    return { is: 'has a decimal comma', write: [GROUPS_AND_COMMA], option: READING_HINTS.separators.job };
  return undefined;
}
