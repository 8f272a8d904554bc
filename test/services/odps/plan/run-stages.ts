import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection, DuckDBValue } from '@duckdb/node-api';
import { quoted, quotedName } from '../../../../services/datasets/client.ts';
import type { QueryStage, StageRead } from '../../../../services/fuxi/query-contract.ts';

/** A table of Parquet files. */
export interface TestTable {
  files: readonly string[];
  columns: readonly { name: string; type: string }[];
  isSmall: boolean;
}

export interface Result {
  names: string[];
  types: string[];
  rows: DuckDBValue[][];
}

export interface RunOptions {
  tables: Readonly<Record<string, TestTable>>;
  partitions: number;
  /** For what stages send. */
  directory: string;
}

/** Runs stages as the product does, but in one process: each instance sees only its own files and its own partition, and stages exchange Parquet. */
export async function runStages(connection: DuckDBConnection, stages: readonly QueryStage[], options: RunOptions): Promise<Result> {
  await mkdir(options.directory, { recursive: true });
  const results: Result[] = [];
  for (const [i, stage] of stages.entries()) {
    for (let instance = 0; instance < (stage.instances === 'all' ? options.partitions : 1); instance++) {
      for (const [name, read] of Object.entries(stage.reads))
        await connection.run(
          `create or replace temp view ${quotedName(name)} as ${await readSql(connection, read, stage, instance, options)}`,
        );
      if (i < stages.length - 1) await send(connection, stage, instance, options);
      else results.push(await read(connection, stage.sql));
    }
  }
  return { ...results[0]!, rows: results.flatMap(({ rows }) => rows) };
}

export async function read(connection: DuckDBConnection, sql: string): Promise<Result> {
  const answer = await connection.runAndReadAll(sql);
  return { names: answer.columnNames(), types: answer.columnTypes().map(String), rows: answer.getRows() };
}

async function readSql(
  connection: DuckDBConnection,
  read: StageRead,
  { instances }: QueryStage,
  instance: number,
  { tables, partitions, directory }: RunOptions,
): Promise<string> {
  if ('table' in read) {
    const { files, columns, isSmall } = tables[read.table]!;
    return typedRows(isSmall || instances === 'one' ? files : files.filter((_, i) => i % partitions === instance), columns);
  }
  const partition = read.rows === 'all' ? '*' : String(instance);
  const found = await connection.runAndReadAll(
    `select file from glob(${quoted(join(directory, read.stage, `to=${partition}`, '*.parquet'))}) order by file`,
  );
  return typedRows(
    found.getRows().map(([file]) => String(file)),
    read.columns,
  );
}

/** Each file is read by itself: DuckDB would take the types of the first one for all. */
export function typedRows(files: readonly string[], columns: readonly { name: string; type: string }[]): string {
  const typed = columns.map(({ name, type }) => `cast(${quotedName(name)} as ${type}) as ${quotedName(name)}`).join(', ');
  const empty = columns.map(({ name, type }) => `null::${type} as ${quotedName(name)}`).join(', ');
  if (files.length === 0) return `select ${empty} where false`;
  return files.map((file) => `select ${typed} from read_parquet(${quoted(file)}, hive_partitioning = false)`).join(' union all ');
}

async function send(connection: DuckDBConnection, { name, sql, sends }: QueryStage, instance: number, options: RunOptions): Promise<void> {
  const statement = await connection.prepare(sql);
  const keys = Array.isArray(sends) ? sends.map((column) => quotedName(statement.columnName(column))) : [];
  const partition = keys.length > 0 ? `hash(${keys.join(', ')}) % ${options.partitions}` : String(instance);
  const file = `filename_pattern 'from-${instance}-{i}', overwrite_or_ignore`;
  await connection.run(
    `copy (select *, ${partition} as "to" from (${sql}) sent) to ${quoted(join(options.directory, name))} (format parquet, partition_by ("to"), ${file})`,
  );
}
