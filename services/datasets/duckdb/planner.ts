/** A DuckDB instance used only for planning. */
import { type Database, type DatabaseOptions, openDatabase } from './database.ts';

/** These optimisers produce plans that DuckDB can't serialise, or that can't be written as SQL. They can only be disabled per database. */
export const OPTIMIZERS_OFF = 'column_lifetime,compressed_materialization,in_clause,late_materialization,top_n_window_elimination';
const MEMORY_MIB = 64;

export interface Planner extends Database {
  /** Holds the empty stub files that replace the real ones during planning. */
  directory: string;
}

interface PlannerOptions extends Partial<DatabaseOptions> {
  /** Further optimisers to disable. */
  optimizersOff?: readonly string[];
}

export async function openPlanner(directory: string, { optimizersOff = [], ...overrides }: PlannerOptions = {}): Promise<Planner> {
  const database = await openDatabase({
    threads: 1,
    memoryMiB: MEMORY_MIB,
    directories: [directory],
    spillDirectory: '',
    ...overrides,
    settings: { disabled_optimizers: [OPTIMIZERS_OFF, ...optimizersOff].join() },
  });
  return { ...database, directory };
}
