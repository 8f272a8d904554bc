/** Advice on reading files, worded for a job's document and for SQL. Errors and the notes of stored plans have the first form. */
import { quoted } from '../../base/sql-quote.ts';
import type { TypeSuggestion } from '../contract.ts';

const OPTIONS = 'the "options" of the input (in a pipe, "table")';

export const READING_HINTS = {
  header: { job: `set "header": true in ${OPTIONS}`, sql: "write read_csv('…', header = true)" },
  noHeader: { job: `set "header": false in ${OPTIONS}`, sql: "write read_csv('…', header = false)" },
  titleRows: { job: `add "titleRows" to ${OPTIONS}`, sql: "write read_csv('…', title_rows = …)" },
  headerRows: { job: `add "headerRows" to ${OPTIONS}`, sql: "write read_csv('…', header_rows = …)" },
  keepTotals: {
    job: `set "keepTotals": true in ${OPTIONS}, or for a path in a query write read_csv('…', keep_totals = true)`,
    sql: "write read_csv('…', keep_totals = true)",
  },
  separateInputs: {
    job: `Read them as inputs of their own, or set "header" in ${OPTIONS}`,
    sql: "Read them as tables of their own, or write read_csv('…', header = …)",
  },
  thousands: { job: `set "thousands": "." in ${OPTIONS}`, sql: "write read_csv('…', thousands = '.')" },
  thousandsInSheet: { job: `set "thousands" to "." in ${OPTIONS}`, sql: "write read_xlsx('…', thousands = '.')" },
  separators: { job: `set "decimal" and "thousands" in ${OPTIONS}`, sql: "write read_xlsx('…', decimal_separator = '…', thousands = '…')" },
  dateFormat: { job: `set "dateFormat" in ${OPTIONS}`, sql: "write read_xlsx('…', dateformat = '…')" },
  encoding: {
    job: `set "encoding" in ${OPTIONS}, or for a path in a query write read_csv('…', encoding = '…'), for JSON with read_json in its place`,
    sql: "write read_csv('…', encoding = '…'), for JSON with read_json in its place",
  },
  sheet: { job: `name one as "sheet" in ${OPTIONS}`, sql: "write read_xlsx('…', sheet = '…')" },
  range: { job: `set "range" in ${OPTIONS}`, sql: "write read_xlsx('…', range = '…')" },
  table: { job: `name one as "table" in ${OPTIONS}`, sql: "write read_xlsx('…', table = '…')" },
  member: { job: `name one as "member" in ${OPTIONS}`, sql: "write read_csv('…', member = '…'), or read_json" },
  parquet: { job: 'with "format": "parquet"', sql: "with read_parquet('…')" },
};

export const textTypeHint = (name: string): string =>
  `give it the type text: set "types": ${JSON.stringify({ [name]: 'text' })} in ${OPTIONS}, ` +
  `or for a path in a query write read_csv('…', types = {${quoted(name)}: 'text'})`;

export const typesHint = ({ table, types }: TypeSuggestion) => ({
  job: `What helps is "table": ${JSON.stringify({ types })} beside the "format" of ${table}`,
  sql: `Set its type, as in read_csv('…', types = ${JSON.stringify(types)})`,
});

/** Rewords a message's advice for SQL. A message that names a workbook advises `read_xlsx`. */
export function withSqlHints(message: string, suggestion?: TypeSuggestion): string {
  const hints = [...Object.values(READING_HINTS), ...(suggestion ? [typesHint(suggestion)] : [])];
  const reader = /\.xls[xm]\b/i.test(message) ? 'read_xlsx' : 'read_csv';
  return hints.reduce((text, { job, sql }) => text.replace(job, () => sql.replace('read_csv', reader)), message);
}
