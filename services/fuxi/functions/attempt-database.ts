import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { type Database, type DatabaseOptions, MEMORY_SHARE, openDatabase } from '../../datasets/duckdb/database.ts';
import type { Resources } from '../contract.ts';

export const threadsFor = ({ cpu }: Resources): number => Math.max(1, Math.floor(cpu));

/** Opens a DuckDB within a container's resources. It spills to `directory`, and may also read `otherDirectories`. */
export const openAttemptDatabase = (
  resources: Resources,
  directory: string,
  otherDirectories: readonly string[] = [],
  overrides: Partial<DatabaseOptions> = {},
): Promise<Database> =>
  openDatabase({
    threads: threadsFor(resources),
    memoryMiB: Math.floor(resources.memoryMiB * MEMORY_SHARE),
    directories: [directory, ...otherDirectories],
    spillDirectory: join(directory, 'spills'),
    ...overrides,
  });

/** Opens a DuckDB for one step, so that its memory is free again while the user's program runs. */
export async function withDatabase<T>(
  resources: Resources,
  directory: string,
  use: (connection: DuckDBConnection) => Promise<T>,
  overrides?: Partial<DatabaseOptions>,
): Promise<T> {
  const database = await openAttemptDatabase(resources, directory, [], overrides);
  try {
    return await use(database.connection);
  } finally {
    database.close();
  }
}
