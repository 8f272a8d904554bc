import { join } from 'node:path';
import { openPlanner, type Planner } from '../../datasets/client.ts';
import { declareFunctions } from '../../fuxi/client.ts';
import type { StoredFunction } from '../store/function-store.ts';

/** Containers run the query. So this is for samples of its tables, and for its result. */
const MEMORY_MIB = 128;

/**
 * Opens a DuckDB for one query that calls functions of users, because a database can't forget a function. It plans the query and reads its result, but never runs a
 * function. @param scratchDirectory where all that it reads is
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
