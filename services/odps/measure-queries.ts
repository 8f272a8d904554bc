import type { Metrics } from '../base/metrics.ts';
import { SqlError } from './contract.ts';
import type { ODPS_METRICS } from './metrics.ts';
import { PostgresError, SQL_STATES } from './postgres/postgres-error.ts';

interface Runnable {
  run(...values: never[]): Promise<unknown>;
}

/** Prepares a query and records its metrics: once if preparing fails, otherwise once per run. */
export type MeasureQuery = <Query extends Runnable>(prepare: () => Promise<Query>) => Promise<Query>;

/** The `result` label for failures that are not a `SqlError`. */
const INTERNAL = 'Internal';

export function measureQueries({ queries, running, querySeconds }: Metrics<typeof ODPS_METRICS>): MeasureQuery {
  // Create this counter at 0, so that Prometheus sees the first failure as an increase.
  queries.inc({ result: INTERNAL }, 0);
  const recordEnd = (result: string, startedMs: number): void => {
    queries.inc({ result });
    querySeconds.observe((performance.now() - startedMs) / 1_000);
  };
  const measured = async <T>(startedMs: number, work: () => Promise<T>): Promise<T> => {
    running.inc();
    try {
      return await work();
    } catch (error) {
      recordEnd(codeOf(error), startedMs);
      throw error;
    } finally {
      running.dec();
    }
  };
  return async (prepare) => {
    const startedMs = performance.now();
    const query = await measured(startedMs, prepare);
    /** The first run's duration includes the preparation, which samples files, because users wait for it too. */
    let preparingMs = performance.now() - startedMs;
    const run: Runnable['run'] = async (...values) => {
      const startedMs = performance.now() - preparingMs;
      preparingMs = 0;
      const answer = await measured(startedMs, () => query.run(...values));
      recordEnd('done', startedMs);
      return answer;
    };
    return { ...query, run };
  };
}

function codeOf(error: unknown): string {
  // The client cancelled before the engine started.
  if (error instanceof PostgresError && error.sqlState === SQL_STATES.queryCancelled) return 'Cancelled';
  // The client's data for a copy is malformed.
  if (error instanceof PostgresError && !error.cause) return 'InvalidSql';
  const found = error instanceof PostgresError ? error.cause : error;
  return found instanceof SqlError ? found.code : INTERNAL;
}
