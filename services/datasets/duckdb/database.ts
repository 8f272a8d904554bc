/** Opens an in-memory DuckDB, for one attempt or for the query service. It is imported lazily: loading takes 60 ms and much memory. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { messageOf } from '../../base/errors.ts';
import { quoted } from '../../base/sql-quote.ts';
import { DatasetError } from '../contract.ts';

/** DuckDB's share of a container's memory. The rest is for the process itself, and for records that a shuffle sorts. */
export const MEMORY_SHARE = 0.5;

/** By default, DuckDB takes both from the host: a Thai locale would give the year 2569. */
export const FIXED_LOCALE_SQL = "set global TimeZone = 'UTC'; set global Calendar = 'gregorian'";

export interface DatabaseOptions {
  threads: number;
  memoryMiB: number;
  /** Directories that the query may read: its own input, and the files of the task. */
  directories: string[];
  spillDirectory: string;
  /** Size limit of the spill directory. @default nearly all of the free disk space */
  spillMiB?: number;
  settings?: Readonly<Record<string, string>>;
}

export interface Database {
  connection: DuckDBConnection;
  /** Opens another connection. Each has its own temporary tables. */
  connect(): Promise<DuckDBConnection>;
  close(): void;
}

export async function openDatabase({
  threads,
  memoryMiB,
  directories,
  spillDirectory,
  spillMiB,
  settings,
}: DatabaseOptions): Promise<Database> {
  const { DuckDBInstance, DuckDBTimestampTZValue } = await loadDuckDb();
  // The library formats times itself, by default with the offset of this process.
  DuckDBTimestampTZValue.timezoneOffsetInMinutes = 0;
  const instance = await DuckDBInstance.create(':memory:', {
    threads: String(threads),
    memory_limit: `${memoryMiB}MiB`,
    temp_directory: spillDirectory,
    ...(spillMiB === undefined ? {} : { max_temp_directory_size: `${spillMiB}MiB` }),
    autoinstall_known_extensions: 'false',
    autoload_known_extensions: 'false',
    // Our local copies of Parquet files are filled in range by range, and DuckDB would serve stale bytes from its cache.
    enable_external_file_cache: 'false',
    ...settings,
  });
  const connection = await instance.connect();
  await connection.run(FIXED_LOCALE_SQL);
  await connection.run(`set allowed_directories = [${directories.map((path) => quoted(`${path}/`)).join(', ')}]`);
  await connection.run('set enable_external_access = false');
  await connection.run('set lock_configuration = true');
  return {
    connection,
    connect: () => instance.connect(),
    close() {
      connection.closeSync();
      instance.closeSync();
    },
  };
}

async function loadDuckDb(): Promise<typeof import('@duckdb/node-api')> {
  try {
    return await import('@duckdb/node-api');
  } catch (error) {
    const system = `${process.platform} ${process.arch}`;
    const reason = messageOf(error).split('\n', 1)[0];
    throw new DatasetError(
      'ProgramNotFound',
      `SQL needs DuckDB, the npm package @duckdb/node-api, which can't be loaded here (${system}): ${reason}`,
      { cause: error },
    );
  }
}

/** DuckDB's message, without advice on options that a job can't set, and without long lists. */
export function duckDbMessage(error: unknown): string {
  return withFewCandidates(messageOf(error))
    .replace(/\n+(Possible (fixes|solutions?):|Try auto-detecting).*/is, '')
    .trim();
}

/** Truncates DuckDB's list of candidate overloads, which has over 40 entries for an operator. Its tabs would be printed as `\t`. */
export const withFewCandidates = (message: string): string =>
  message.replace(/(Candidate functions:(?:\n\t.*){3})(?:\n\t.*)+/, '$1\n\t…').replace(/\n\t/g, '\n  ');

/** Strips the SQL excerpt from the end of DuckDB's message. Used for generated statements, which the user didn't write. */
export const withoutSql = (message: string): string => message.replace(/\n\nLINE \d+:.*/s, '').trimEnd();
