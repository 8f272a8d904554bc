/** Reads a small table as JSON values, for `forEach`, `result` and checks. A number that JSON can't hold exactly becomes text, and a map with text keys an object. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DuckDBValueConverter, Json } from '@duckdb/node-api';
import type { SplitsFile } from '../../datasets/contract.ts';
import { openDatabase } from '../../datasets/duckdb/database.ts';
import { openTable } from '../../datasets/duckdb/source-tables.ts';
import type { FileInput } from '../../datasets/files/input-files.ts';
import type { InstanceValues } from '../contract.ts';

/** @param splits Parquet files, planned for one instance. @returns the first `rowsMax` rows */
export async function readValues(input: FileInput, splits: SplitsFile, rowsMax: number): Promise<InstanceValues[]> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-values-'));
  const database = await openDatabase({ threads: 1, memoryMiB: 256, directories: [directory], spillDirectory: '' });
  try {
    const { connection } = database;
    const files = { kind: 'files', format: { kind: 'parquet' }, pieces: input.pieces(splits, 0) } as const;
    const table = await openTable(connection, 'rows', files, splits, { columns: new Set(), isStar: true }, directory);
    await table!.fill({ bytesIn: 0, recordsIn: 0 });
    const rows = await connection.runAndReadAll(`from rows limit ${rowsMax}`);
    return rows.convertRowObjects(await exactJson()) as InstanceValues[];
  } finally {
    database.close();
    await rm(directory, { recursive: true, force: true });
  }
}

async function exactJson(): Promise<DuckDBValueConverter<Json>> {
  const { DuckDBMapType, DuckDBMapValue, DuckDBTypeId, JsonDuckDBValueConverter } = await import('@duckdb/node-api');
  return (value, type, converter) => {
    if (value instanceof DuckDBMapValue && type instanceof DuckDBMapType && type.keyType.typeId === DuckDBTypeId.VARCHAR)
      return Object.fromEntries(value.entries.map((entry) => [entry.key, converter(entry.value, type.valueType, converter)]));
    const json = JsonDuckDBValueConverter(value, type, converter);
    if (typeof json !== 'string' || (typeof value !== 'bigint' && type.typeId !== DuckDBTypeId.DECIMAL)) return json;
    const shortest = json.includes('.') ? json.replace(/\.?0+$/, '') : json;
    return String(Number(json)) === shortest && Math.abs(Number(json)) <= Number.MAX_SAFE_INTEGER ? Number(json) : json;
  };
}
