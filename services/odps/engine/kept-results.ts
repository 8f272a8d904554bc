/**
 * Results of earlier queries. The same query over the same files has the same result, so it is not calculated again. A change of a table gives it other files, and a
 * file that is replaced gets another version. Results are files, since a user could read a table of another user's result in DuckDB.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBValue } from '@duckdb/node-api';
import { newId } from '../../base/ids.ts';
import { quoted } from '../../datasets/client.ts';
import { isRepeatable } from './is-repeatable.ts';
import type { OpenQuery } from './open-query.ts';
import { RESULT } from './run-query.ts';

const RESULTS_MAX = 100;
const ROWS_MAX = 10_000;
/** Quicker queries just run again. */
const MS_MIN = 100;

type AskedQuery = Pick<OpenQuery, 'connection' | 'sql' | 'tables' | 'views'>;

export class KeptResults {
  readonly #directory: string;
  readonly #max: number;
  /** The paths of the results. The one that was used last is at the end. */
  readonly #files = new Map<string, string>();

  /** @param directory is empty, and DuckDB may read it. @param max so many results are kept */
  constructor(directory: string, max = RESULTS_MAX) {
    this.#directory = directory;
    this.#max = max;
  }

  /** Leaves the result where `run` does, which only runs if there is none. */
  async find(query: AskedQuery, values: readonly DuckDBValue[], run: () => Promise<void>): Promise<void> {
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
    if (performance.now() - startedMs >= MS_MIN && !this.#files.has(key)) await this.#keep(query, key);
  }

  async #keep(query: AskedQuery, key: string): Promise<void> {
    const path = join(this.#directory, `${newId()}.parquet`);
    // The user has the answer, even if there is no room to keep it.
    const isKept = await store(query, path).catch(() => false);
    if (!isKept || this.#files.has(key)) return rm(path, { force: true });
    this.#files.set(key, path);
    for (const [oldest, old] of this.#files) {
      if (this.#files.size <= this.#max) break;
      this.#files.delete(oldest);
      await rm(old);
    }
  }
}

/** @returns undefined if the files of the query can change under the same name and version */
function keyOf({ sql, tables, views }: AskedQuery): string | undefined {
  if (tables.length === 0 || !tables.every(({ source }) => source.isFixed)) return undefined;
  const read = tables.map(({ name, columns, source: { files, versions } }) => ({ name, columns, files, versions }));
  return JSON.stringify([sql, views, read]);
}

/** @returns whether it is a small result that would be the same the next time, and that Parquet can hold */
async function store({ connection, sql, views }: AskedQuery, path: string): Promise<boolean> {
  const [[rows]] = (await connection.runAndReadAll(`select count(*)::integer from ${RESULT}`)).getRows() as [[number]];
  if (rows > ROWS_MAX || !(await isRepeatable(connection, [sql, ...views.map((view) => view.query)]))) return false;
  await connection.run(`copy (from ${RESULT}) to ${quoted(path)} (format parquet)`);
  const columnsOf = async (from: string): Promise<string> =>
    JSON.stringify((await connection.runAndReadAll(`select column_name, column_type from (describe from ${from})`)).getRows());
  const columns = await columnsOf(RESULT);
  // Parquet has shorter intervals.
  return !columns.includes('INTERVAL') && columns === (await columnsOf(`read_parquet(${quoted(path)})`));
}

/** @returns false if another query has removed the file meanwhile */
const restore = ({ connection }: AskedQuery, path: string): Promise<boolean> =>
  connection.run(`create temp table ${RESULT} as from read_parquet(${quoted(path)})`).then(
    () => true,
    () => false,
  );
