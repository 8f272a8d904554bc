/**
 * An LRU cache of query results, keyed by the query and the versions of its files. It needs no invalidation: a changed table has different files, and
 * a replaced file has a new version. Results are stored as files, because a DuckDB table would be readable by every user.
 */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBValue } from '@duckdb/node-api';
import { succeeds } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { isRepeatable, quoted } from '../../datasets/client.ts';
import type { OpenQuery } from './open-query.ts';
import { RESULT_TABLE } from './run-query.ts';

const RESULTS_MAX = 100;
const ROWS_MAX = 10_000;
const CACHED_RUN_MS_MIN = 100;

type CacheableQuery = Pick<OpenQuery, 'connection' | 'sql' | 'tables' | 'views'>;

export class ResultCache {
  readonly #directory: string;
  readonly #max: number;
  /** Result paths by key, least recently used first. */
  readonly #files = new Map<string, string>();

  /** @param directory an empty directory that DuckDB may read. @param max the most results to cache */
  constructor(directory: string, max = RESULTS_MAX) {
    this.#directory = directory;
    this.#max = max;
  }

  /** Fills RESULT_TABLE, which holds the query's result, from the cache, or calls `run` on a miss. */
  async find(query: CacheableQuery, values: readonly DuckDBValue[], run: () => Promise<void>): Promise<void> {
    const key = values.length === 0 ? keyOf(query) : undefined;
    if (key === undefined) return run();
    const path = this.#files.get(key);
    if (path !== undefined && (await restore(query, path))) {
      this.#files.delete(key);
      this.#files.set(key, path);
      return;
    }
    const startedMs = performance.now();
    await run();
    if (performance.now() - startedMs >= CACHED_RUN_MS_MIN && !this.#files.has(key)) await this.#keep(query, key);
  }

  async clear(): Promise<void> {
    const paths = [...this.#files.values()];
    this.#files.clear();
    for (const path of paths) await rm(path, { force: true });
  }

  async #keep(query: CacheableQuery, key: string): Promise<void> {
    const path = join(this.#directory, `${newId()}.parquet`);
    // A failure to cache, such as a full disk, must not fail the query.
    const isCacheable = await store(query, path).catch(() => false);
    if (!isCacheable || this.#files.has(key)) return rm(path, { force: true });
    this.#files.set(key, path);
    for (const [oldest, old] of this.#files) {
      if (this.#files.size <= this.#max) break;
      this.#files.delete(oldest);
      await rm(old);
    }
  }
}

/** @returns undefined if a file of the query can change without a new version (it is not `isFixed`) */
function keyOf({ sql, tables, views }: CacheableQuery): string | undefined {
  if (tables.length === 0 || !tables.every(({ source }) => source.isFixed)) return undefined;
  // An append changes only the size.
  const read = tables.map(({ name, columns, source: { files, versions, sizes } }) => ({ name, columns, files, versions, sizes }));
  return JSON.stringify([sql, views, read]);
}

/** Writes the result to `path`. @returns whether it can be cached: small, deterministic, and exact in Parquet */
async function store({ connection, sql, views }: CacheableQuery, path: string): Promise<boolean> {
  const [[rows]] = (await connection.runAndReadAll(`select count(*)::integer from ${RESULT_TABLE}`)).getRows() as [[number]];
  if (rows > ROWS_MAX || !(await isRepeatable(connection, [sql, ...views.map((view) => view.query)]))) return false;
  await connection.run(`copy (from ${RESULT_TABLE}) to ${quoted(path)} (format parquet)`);
  const columnsOf = async (from: string): Promise<string> =>
    JSON.stringify((await connection.runAndReadAll(`select column_name, column_type from (describe from ${from})`)).getRows());
  const columns = await columnsOf(RESULT_TABLE);
  // Parquet has these types, but not all their values.
  return !/INTERVAL|TIME WITH TIME ZONE|VARIANT/.test(columns) && columns === (await columnsOf(`read_parquet(${quoted(path)})`));
}

/** Loads a cached result into RESULT_TABLE. @returns false if another query has evicted the file meanwhile */
const restore = ({ connection }: CacheableQuery, path: string): Promise<boolean> =>
  succeeds(connection.run(`create temp table ${RESULT_TABLE} as from read_parquet(${quoted(path)})`));
