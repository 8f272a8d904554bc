/** Infers how to read the files under a query's path: the schema and dialect, plus the columns that directories such as `year=2026` give. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { joinNotes } from '../../base/notes.ts';
import { cachedFooterBytes, inferParquetSchema, inferTable, type UsedFiles } from '../../datasets/client.ts';
import { type TableReading, tableOptionsSchema } from '../../datasets/contract.ts';
import { SqlError } from '../contract.ts';
import type { FileFormat } from '../core/format-of-name.ts';
import type { Source } from './open-source.ts';

interface ReadingOptions {
  format: FileFormat;
  files: Parameters<typeof cachedFooterBytes>[1][];
  /** The columns that the query references, in lowercase. */
  named: ReadonlySet<string>;
  /** Column types that override inference, because an earlier run failed on a value that the samples lacked. */
  types: Readonly<Record<string, string>> | undefined;
  directory: string;
  used: UsedFiles;
}

/** The options that JSON and Parquet accept. CSV accepts all. */
const OPTIONS: Partial<Record<FileFormat, readonly string[]>> = { json: ['types', 'encoding', 'member'], parquet: [] };

export async function planReading(
  connection: DuckDBConnection,
  { name, options = {} }: Pick<Source, 'name' | 'options'>,
  { format, files, named, types, directory, used }: ReadingOptions,
): Promise<TableReading> {
  if (Object.keys(options).some((option) => OPTIONS[format]?.includes(option) === false))
    throw new SqlError('InvalidSql', format === 'json' ? 'JSON has only the options types, encoding and member' : 'Parquet has no options');
  const { data: given, error } = tableOptionsSchema.safeParse(options);
  if (error) throw new SqlError('InvalidSql', `the option ${String(error.issues[0]!.path[0]).toLowerCase()} ${error.issues[0]!.message}`);
  const table =
    format === 'parquet'
      ? await inferParquetSchema(connection, files, directory, (file) => cachedFooterBytes(used, file))
      : await inferTable(files, format, named, { ...given, types: { ...types, ...given.types } });
  return table.columns.length === 0 ? { ...table, ...joinNotes([`${name} is empty`], table) } : table;
}
