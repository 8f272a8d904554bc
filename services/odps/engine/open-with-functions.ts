import { join } from 'node:path';
import { openPlanner, type Planner } from '../../datasets/client.ts';
import { declareFunctions } from '../../fuxi/client.ts';
import type { StoredFunction } from '../store/function-store.ts';

/** Enough for samples of the tables and for the query's result. The query itself runs in a job's containers. */
const MEMORY_MIB = 128;

/**
 * Opens a private DuckDB for a query that calls user-defined functions, because DuckDB can't unregister them. This DuckDB plans the query and reads
 * its result, but never runs a function. `scratchDirectory` contains all files that it reads; it spills below `directory`.
 */
export async function openWithFunctions(
  functions: readonly StoredFunction[],
  scratchDirectory: string,
  directory: string,
): Promise<Planner> {
  const planner = await openPlanner(directory, {
    memoryMiB: MEMORY_MIB,
    directories: [scratchDirectory],
    spillDirectory: join(directory, 'spills'),
  });
  await declareFunctions(planner.connection, functions);
  return planner;
}
