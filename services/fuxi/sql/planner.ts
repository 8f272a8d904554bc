/** A DuckDB that only makes plans. */
import { type Database, openDatabase } from './database.ts';

/** These make plans that DuckDB can't describe, or that can't be written as SQL. They can only be off for a whole database. */
export const OPTIMIZERS_OFF = 'column_lifetime,compressed_materialization,in_clause,late_materialization,top_n_window_elimination';
const MEMORY_MIB = 64;

export interface Planner extends Database {
  /** For empty files in the place of the real ones. */
  directory: string;
}

/** @param more other options than those of a database that only reads `directory` */
export async function openPlanner(directory: string, more: Partial<Parameters<typeof openDatabase>[0]> = {}): Promise<Planner> {
  const database = await openDatabase({
    threads: 1,
    memoryMiB: MEMORY_MIB,
    directories: [directory],
    spillDirectory: '',
    ...more,
    settings: { disabled_optimizers: OPTIMIZERS_OFF },
  });
  return { ...database, directory };
}
