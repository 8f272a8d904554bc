import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection, DuckDBValue } from '@duckdb/node-api';
import { quoted, quotedName } from '../../../../services/datasets/client.ts';
import type { QueryStage, StageRead, StageShare } from '../../../../services/fuxi/query-contract.ts';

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
  /** The number of rows from each instance of the last stage. */
  parts?: number[];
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
    const shares: StageShare[] = stage.instances === 'one' ? [{ from: 0, to: 1 }] : sharesOf(stage, options);
    for (const [instance, share] of shares.entries()) {
      for (const [name, read] of Object.entries(stage.reads)) {
        const own = share.slice?.read === name ? share : { ...share, slice: undefined };
        await connection.run(`create or replace temp view ${quotedName(name)} as ${await readSql(connection, read, stage, own, options)}`);
      }
      // Each instance decides this by itself.
      const { sql } = (instance % 2 === 1 && stage.unaggregated) || stage;
      if (i < stages.length - 1) await send(connection, { ...stage, sql }, instance, options);
      else results.push(await read(connection, sql));
    }
  }
  return { ...results[0]!, rows: results.flatMap(({ rows }) => rows), parts: results.map(({ rows }) => rows.length) };
}

/** Divides the partitions wherever the planner allows it, as if they were skewed. */
function sharesOf({ divisible = [], sends }: QueryStage, { partitions }: RunOptions): StageShare[] {
  return Array.from({ length: partitions }, (_, from) => ({ from, to: from + 1 })).flatMap((share) => {
    const read = divisible[share.from % divisible.length];
    return !read || sends === 'own'
      ? share
      : [
          { ...share, slice: { read, from: 0, to: 1 } },
          { ...share, slice: { read, from: 1, to: 1_000 } },
        ];
  });
}

export async function read(connection: DuckDBConnection, sql: string): Promise<Result> {
  const answer = await connection.runAndReadAll(sql);
  return { names: answer.columnNames(), types: answer.columnTypes().map(String), rows: answer.getRows() };
}

async function readSql(
  connection: DuckDBConnection,
  read: StageRead,
  { instances }: QueryStage,
  { from: instance, slice }: StageShare,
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
    found
      .getRows()
      .map(([file]) => String(file))
      .filter((file) => !slice || (writerOf(file) >= slice.from && writerOf(file) < slice.to)),
    read.columns,
  );
}

const writerOf = (file: string): number => Number(/from-(\d+)-\d+\.parquet$/.exec(file)![1]);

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
  const partition =
    keys.length > 0
      ? `hash(${keys.join(', ')}) % ${options.partitions}`
      : typeof sends !== 'object' || Array.isArray(sends)
        ? String(instance)
        : statement.columnName(sends.column);
  const file = `filename_pattern 'from-${instance}-{i}', overwrite_or_ignore`;
  await connection.run(
    `copy (select *, ${partition} as "to" from (${sql}) sent) to ${quoted(join(options.directory, name))} (format parquet, partition_by ("to"), ${file})`,
  );
}
