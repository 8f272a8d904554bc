import { asWarnings, joinNotes } from '../../base/notes.ts';
import type { TableColumn, TableOptions, TableReading, TextFormat } from '../contract.ts';
import { DatasetError } from '../contract.ts';
import { isPathIn } from '../core/key-paths.ts';
import { withPathColumns } from '../core/path-columns.ts';
import { inferCsv } from './infer-csv.ts';
import { inferJson } from './infer-json.ts';
import { inferWithMembers } from './infer-members.ts';
import type { TableFile } from './samples.ts';

/**
 * Infers the schema and dialect of CSV or JSON files.
 * @param named the query's column names in lowercase, which help to tell a header from data
 * @param sampledBytes the budget for samples, in place of the format's own
 */
export async function inferTable(
  files: readonly TableFile[],
  format: TextFormat,
  named: ReadonlySet<string> = new Set(),
  options: TableOptions = {},
  sampledBytes?: number,
): Promise<TableReading> {
  const unfit = format === 'json' && (['titleRows', 'headerRows'] as const).find((name) => options[name] !== undefined);
  if (unfit) throw new DatasetError('InvalidJob', `"${unfit}" is for CSV and workbooks, but this input is JSON`);
  const infer = (all: readonly TableFile[]): Promise<TableReading> =>
    format === 'csv' ? inferCsv(all, named, options, sampledBytes) : inferJson(all, options, sampledBytes);
  const reading = withPathColumns(await inferWithMembers(files, options, infer), files);
  return withTypes(options.encoding === undefined ? reading : { ...reading, encoding: options.encoding }, options, format);
}

const typeOf = (type: string): Pick<TableColumn, 'type' | 'isMixed'> =>
  type.toLowerCase() === 'mixed' ? { type: 'VARCHAR', isMixed: true } : { type };

/** Applies the user's types, which override inference. For JSON, they also add columns for keys that the samples lacked. */
function withTypes(reading: TableReading, { types = {} }: TableOptions, format: TextFormat): TableReading {
  const given = new Map(
    Object.entries(types).map(([name, type]) => [name.toLowerCase(), { name, ...typeOf(type), isGiven: true as const }]),
  );
  const columns = reading.columns.map((column) => {
    const override = given.get(column.name.toLowerCase());
    given.delete(column.name.toLowerCase());
    const { name, key, written, isOfPath } = column;
    return override
      ? { ...override, name, ...(key === undefined ? {} : { key }), ...(written ? { written } : {}), ...(isOfPath && { isOfPath }) }
      : column;
  });
  // The types of nested keys are a part of their columns' types already.
  if (format === 'json')
    return { ...reading, columns: [...columns, ...[...given.values()].filter(({ name }) => !isPathIn(name, columns))] };
  const unknown = [...given.values()].map(({ name }) => name);
  const warnings = unknown.length > 0 ? [`"types" names ${unknown.join(', ')}, which no file has`] : [];
  return { ...reading, columns, ...joinNotes(reading, asWarnings(warnings)) };
}
