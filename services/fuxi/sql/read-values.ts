/** Reads a small table as JSON values, for `forEach`, `result` and checks. A number that JSON can't hold exactly becomes text, and a map with text keys an object. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DuckDBValueConverter, Json } from '@duckdb/node-api';
import { quotedName } from '../../base/sql-quote.ts';
import type { SplitsFile, TableFormat } from '../../datasets/contract.ts';
import { openDatabase } from '../../datasets/duckdb/database.ts';
import { openTable } from '../../datasets/duckdb/source-tables.ts';
import { nullColumnSql } from '../../datasets/duckdb/stored-files.ts';
import type { FileInput } from '../../datasets/files/input-files.ts';
import type { InstanceValues } from '../contract.ts';
import type { SmallTable } from '../sql-contract.ts';

type InputOf = (format: TableFormat) => FileInput;

/** @param splits Parquet files, planned for one instance. @returns the first `rowsMax` rows */
export const readValues = (input: FileInput, splits: SplitsFile, rowsMax: number): Promise<InstanceValues[]> =>
  runOnTables(() => input, `from rows limit ${rowsMax}`, [{ name: 'rows', format: 'parquet', splits }]);

export const querySmallTables = (inputOf: InputOf, sql: string, tables: readonly SmallTable[]): Promise<InstanceValues[] | undefined> =>
  runOnTables(inputOf, sql, tables).catch(() => undefined);

async function runOnTables(inputOf: InputOf, sql: string, tables: readonly SmallTable[]): Promise<InstanceValues[]> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-values-'));
  const database = await openDatabase({ threads: 1, memoryMiB: 256, directories: [directory], spillDirectory: join(directory, 'spills') });
  try {
    const { connection } = database;
    for (const { name, format, splits } of tables) {
      const files = { kind: 'files', format: { kind: format }, pieces: inputOf(format).pieces(splits, 0) } as const;
      const table = await openTable(
        connection,
        name,
        files,
        splits,
        { columns: new Set(), isStar: true },
        await mkdtemp(join(directory, 'table-')),
      );
      if (table) await table.fill({ bytesIn: 0, recordsIn: 0 });
      else
        await connection.run(
          `create temp view ${quotedName(name)} as select ${splits.table!.columns.map(nullColumnSql).join(', ')} where false`,
        );
    }
    const rows = await connection.runAndReadAll(sql);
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
