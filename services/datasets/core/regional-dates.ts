/** Decides what becomes of a column of dates in a locale's format when a query compares it. As text, 1/14/2026 would come before 1/3/2026. */
import { quoted } from '../../base/sql-quote.ts';
import type { RegionalDates as Dates, TableColumn } from '../contract.ts';
import { textTypeHint } from './reading-hints.ts';
import { sqlName } from './sql-name.ts';

export function onlyFormatOf({ formats: [format, ...others] }: Dates): string | undefined {
  // The name of a time zone, such as CST, has several meanings.
  if (format?.includes('%Z')) return undefined;
  // The short and the long name of May give the same date.
  const isOnlyReading = others.length === 0 || format!.includes('%b');
  // A year of two digits does not show its century, nor that it comes last.
  return isOnlyReading && format?.includes('%Y') ? format : undefined;
}

export const asDates = (dateFormat: string): Pick<TableColumn, 'type' | 'written' | 'isNeeded'> => ({
  type: /%z|(Z|GMT|UTC)$/.test(dateFormat) ? 'TIMESTAMPTZ' : dateFormat.includes('%M') ? 'TIMESTAMP' : 'DATE',
  written: { dateFormat },
  isNeeded: true,
});

/** Advises how to turn text into dates. @param wrap builds the whole expression around a call of strptime */
export function strptimeAdvice(sql: string, formats: readonly string[], wrap = (call: string): string => call): string {
  if (formats.length === 0) return 'strptime with their format';
  return formats.map((format) => wrap(`strptime(${sql}, ${quoted(format)})`)).join(' or ');
}

/** Explains why a query can't compare the column, and what to write. @param sql the expression for its values */
export function uncomparableDates(
  { name, hasValueCells }: Pick<TableColumn, 'name' | 'hasValueCells'>,
  dates: Dates,
  sql = sqlName(name),
): string {
  const { example, formats } = dates;
  const conversions = strptimeAdvice(sql, formats);
  const start = `${name} has dates such as ${JSON.stringify(example)}, and the query compares it, but`;
  const asText = `To compare its text, ${textTypeHint(name)}`;
  if (dates.staysText)
    return `${start} it is text here. To compare dates, write ${conversions} for it. To compare its text, write ${sql} || ''`;
  if (hasValueCells) return `${start} only some of its cells are dates. Set the option "dateFormat", in read_xlsx dateformat. ${asText}`;
  if (formats.length === 0)
    return `${start} no format fits all of its values. Convert them with strptime, after nullif for words. ${asText}`;
  if (onlyFormatOf(dates)) return `${start} also uses it as text. To compare dates, write ${conversions}. ${asText}`;
  if (formats[0]!.includes('%Z'))
    return `${start} a time zone's name can have several meanings. Replace it with its offset, and convert them with strptime. ${asText}`;
  const unknown = formats[0]!.includes('%Y') ? 'whether the day or the month comes first' : 'the century';
  return `${start} no value shows ${unknown}. To compare dates, write ${conversions}. ${asText}`;
}

/** The same for a list of dates that stay text. */
export function uncomparableList({ name, example, formats }: Dates & { name: string }, sql: string): string {
  const conversions = strptimeAdvice('x', formats, (call) => `[${call} for x in ${sql}]`);
  const start = `${name} has dates such as ${JSON.stringify(example)}, and the query compares them, but it is text here`;
  return `${start}. To compare dates, write ${conversions} for it. To compare its text, write [x for x in ${sql}]`;
}
