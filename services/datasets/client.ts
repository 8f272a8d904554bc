/** Reads files as tables: decides once how all of them are read, and cuts CSV accordingly. */
import type { TableColumn, TableFormat, TableOptions, TableReading } from './contract.ts';
import { planCsv } from './schema/plan-csv.ts';
import { planJson } from './schema/plan-json.ts';
import type { TableFile } from './schema/samples.ts';

export { holdsOf } from './core/column-kinds.ts';
export { rowProblem } from './core/csv-row-problem.ts';
export { CsvRows, ROW_BYTES_MAX } from './core/csv-rows.ts';
export { CSV_START_BYTES, csvStart } from './core/csv-start.ts';
export { numberPattern } from './core/number-spellings.ts';
export { textNote } from './core/other-spellings.ts';
export { pathColumns, pathValue } from './core/path-columns.ts';
export { renamedNotes } from './core/unique-names.ts';
export { kindsOf } from './core/value-kinds.ts';
export { notUtf8, textOfBytes } from './schema/letters.ts';
export type { TableFile } from './schema/samples.ts';

/** @param named the columns that a query names, in lower case. They tell a header from data */
export async function planTable(
  files: readonly TableFile[],
  format: TableFormat,
  named: ReadonlySet<string> = new Set(),
  { encoding, ...others }: TableOptions = {},
): Promise<TableReading> {
  // A decoder would replace what is not UTF-8 without a word.
  const options: TableOptions = encoding === undefined || /^utf-?8$/i.test(encoding) ? others : { ...others, encoding };
  const reading = format === 'csv' ? await planCsv(files, named, options) : await planJson(files, options);
  return withTypes(options.encoding === undefined ? reading : { ...reading, encoding: options.encoding }, options, format);
}

const typeOf = (type: string): Pick<TableColumn, 'type' | 'isMixed'> =>
  type.toLowerCase() === 'mixed' ? { type: 'VARCHAR', isMixed: true } : { type };

/** Types that were set by hand hold whatever the values look like. JSON gets columns for keys that its samples lacked. */
function withTypes(reading: TableReading, { types = {} }: TableOptions, format: TableFormat): TableReading {
  const given = new Map(
    Object.entries(types).map(([name, type]) => [name.toLowerCase(), { name, ...typeOf(type), isGiven: true as const }]),
  );
  const columns = reading.columns.map((column) => {
    const set = given.get(column.name.toLowerCase());
    given.delete(column.name.toLowerCase());
    const { name, key, written } = column;
    return set ? { ...set, name, ...(key === undefined ? {} : { key }), ...(written ? { written } : {}) } : column;
  });
  if (format === 'json') return { ...reading, columns: [...columns, ...given.values()] };
  const unknown = [...given.values()].map(({ name }) => name);
  const notes = unknown.length > 0 ? [`"types" names ${unknown.join(', ')}, which no file has`] : [];
  return { ...reading, columns, ...(notes.length > 0 ? { notes: [...(reading.notes ?? []), ...notes] } : {}) };
}
