/** DuckDB reads a project's files itself, and takes the first format of dates that fits. It reads 14/01/26 as a day of 2014. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import type { CsvInspection } from '../../datasets/core/csv-reading.ts';
import { JsonShape } from '../../datasets/core/json-shape.ts';
import { onlyFormatOf } from '../../datasets/core/regional-dates.ts';
import type { QueryAnalysis } from '../../datasets/duckdb/analyze-query.ts';
import { FuxiError } from '../contract.ts';
import { runQuery } from './run-query.ts';

/** As many as DuckDB infers types from. */
export const SAMPLED_ROWS = 20_480;
/** The strings in JSON that DuckDB may take for dates, other than those of ISO. */
const DASHED_DATE = /"(\d\d?-\d\d?-\d+(?: [\d:]+[ APM]*)?)"/;
/** Such as the version 1.2.10. */
const LIKE_SHORT_DATE = /^\d\d?([./-])\d\d?\1\d\d?$/;

/** Errors: InputCorrupt if the query uses a column whose dates DuckDB would guess. */
export async function refuseGuessedDates(connection: DuckDBConnection, inspection: CsvInspection, analysis: QueryAnalysis): Promise<void> {
  const { path, start, kinds } = inspection;
  for (const [i, { dates }] of kinds.entries()) {
    const name = start.rows[0]![i]?.trim() ?? '';
    if (!analysis.isStar && !analysis.columns.has(name.toLowerCase())) continue;
    const asText = `read_csv(${quoted(path)}, types = {${quoted(name)}: 'text'})`;
    const doubt = dates.found && doubtAbout(path, dates.found);
    if (doubt) throw new FuxiError('InputCorrupt', `${doubt}. For text, write ${asText}`);
    const code = dates.found ? undefined : start.rows.map((row) => row[i] ?? '').find((value) => LIKE_SHORT_DATE.test(value));
    if (code && (await isReadAsDate(connection, path, i)))
      throw new FuxiError(
        'InputCorrupt',
        `DuckDB would read "${code}" in ${path} as a date. For text, write ${asText}; for dates, set dateformat`,
      );
  }
}

function doubtAbout(path: string, { example, formats }: { example: string; formats: string[] }): string | undefined {
  const [first = ''] = formats;
  const lacksCentury = first.includes('%y');
  if (!first.includes('%m') || (formats.length < 2 && !lacksCentury)) return undefined;
  const option = first.includes('%M') ? 'timestampformat' : 'dateformat';
  const calls = formats.map((format) => `read_csv(${quoted(path)}, ${option} = ${quoted(format)})`).join(' or ');
  const unknown = lacksCentury ? 'its century' : 'whether the day or the month comes first';
  return `no date of ${path}, such as "${example}", shows ${unknown}; write ${calls}`;
}

async function isReadAsDate(connection: DuckDBConnection, path: string, column: number): Promise<boolean> {
  // The query itself reports a file that can't be read.
  const described = await runQuery(connection, `describe from read_csv(${quoted(path)})`).catch(() => []);
  return described[column]?.[1] === 'DATE';
}

/** The same for JSON. @param call `read_json(…)`, without a format */
export async function refuseGuessedJsonDates(connection: DuckDBConnection, call: string, analysis: QueryAnalysis): Promise<void> {
  const withOption = (option: string): string => `${call.slice(0, -1)}, ${option})`;
  for (const [column, type] of await runQuery(connection, `describe from ${call}`).catch(() => [])) {
    const name = String(column);
    const isUsed = analysis.isStar || analysis.columns.has(name.toLowerCase());
    if (!isUsed || !/\b(DATE|TIMESTAMP)\b/.test(String(type))) continue;
    const sample = `select to_json(${quotedName(name)})::varchar from ${withOption('maximum_depth = 1')} limit ${SAMPLED_ROWS}`;
    const values = (await runQuery(connection, sample).catch(() => [])).map(([value]) => String(value));
    const example = DASHED_DATE.exec(values.find((value) => DASHED_DATE.test(value)) ?? '')?.[1];
    if (example === undefined) continue;
    const shape = new JsonShape();
    for (const value of values) shape.add(JSON.parse(value));
    const found = shape.datesAt(name);
    if (found.length > 0 && found.every(onlyFormatOf)) continue;
    const option = example.includes(':') ? 'timestampformat' : 'dateformat';
    const formats = found.find((dates) => !onlyFormatOf(dates))?.formats ?? [];
    const calls =
      formats.map((format) => withOption(`${option} = ${quoted(format)}`)).join(' or ') ||
      `their format, as in ${withOption("dateformat = '%d-%m-%y'")}`;
    const advice = `For dates, write ${calls}. For text, list the types in the option columns`;
    throw new FuxiError('InputCorrupt', `DuckDB would guess which date "${example}" in ${name} is. ${advice}`);
  }
}
