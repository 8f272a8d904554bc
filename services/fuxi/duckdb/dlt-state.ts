/**
 * Keeps the working directory of dlt from run to run.
 *
 * dlt has its cursors in that directory, and a copy in the table `_dlt_pipeline_state`. Only `run()` reads the copy. So the directory is published
 * and undone with the tables, and a run that has started without its cursors all the same is refused.
 */

import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { inflateSync } from 'node:zlib';
import type { DuckDBConnection } from '@duckdb/node-api';
import { ignoreErrno } from '../../base/errno.ts';
import { tryOr } from '../../base/errors.ts';
import { quoted } from '../../base/sql-quote.ts';
import { FuxiError } from '../contract.ts';
import type { DltState } from '../duckdb-contract.ts';
import { select } from './sql-steps.ts';

/** Below the directory of the database. */
export const DLT_DIRECTORY = 'dlt';
export const DLT_LOADS_TABLE = '_dlt_loads';
export const DLT_STATE_TABLE = '_dlt_pipeline_state';

const NAME = String.raw`[^/\\.][^/\\]*`;
const KEPT_FILE = new RegExp(String.raw`^pipelines/${NAME}/(state|schemas/${NAME})\.json$`);
/** Rows that were extracted, but not loaded. The cursors in the directory are past them. */
const PENDING_PACKAGE = /^pipelines\/[^/]+\/(normalize\/extracted|load\/normalized)\/./;

/** The id of the last load. @param loads the table of loads, in SQL */
export async function loadsOf(connection: DuckDBConnection, loads: string): Promise<string> {
  const [found] = await select<{ last: string }>(connection, `select coalesce(max(load_id::varchar), '') as last from ${loads}`);
  return found!.last;
}

export async function restoreDltState({ files }: DltState, directory: string): Promise<void> {
  // A container has written the paths.
  for (const [path, text] of Object.entries(files).filter(([each]) => KEPT_FILE.test(each))) {
    await mkdir(dirname(join(directory, path)), { recursive: true });
    await writeFile(join(directory, path), text);
  }
}

/** Undefined if the next run must take its cursors from the tables. */
export async function readDltState(directory: string, loads: string): Promise<DltState | undefined> {
  const paths = (await readdir(directory, { recursive: true }).catch(ignoreErrno('ENOENT'))) ?? [];
  if (paths.some((path) => PENDING_PACKAGE.test(path))) return undefined;
  const files: DltState['files'] = {};
  for (const path of paths.filter((each) => KEPT_FILE.test(each)).sort()) files[path] = await readFile(join(directory, path), 'utf8');
  return { loads, files };
}

/**
 * Each change of a pipeline's state has the next version, so a lower one shows a start from nothing.
 * @param states the table of states, in SQL. @param givenLoads the `loadsOf` the run began with. Errors: InvalidJob.
 */
export async function assertKeptCursors(connection: DuckDBConnection, states: string, givenLoads: string): Promise<void> {
  const isNew = `_dlt_load_id > ${quoted(givenLoads)}`;
  const restarted = await select<{ name: string; state: string }>(
    connection,
    `select pipeline_name as name, arg_max(state, _dlt_load_id) filter (not ${isNew}) as state from ${states} group by name
      having min(version) filter (${isNew}) <= arg_max(version, _dlt_load_id) filter (not ${isNew})`,
  );
  const lost = restarted.find(({ state }) => hasCursors(state));
  if (lost)
    throw new FuxiError(
      'InvalidJob',
      `the dlt pipeline ${lost.name} has started without the cursors of its last run, so it would load rows again; call pipeline.sync_destination() before pipeline.extract()`,
    );
}

/** @param stored compressed JSON in Base64 */
const hasCursors = (stored: string): boolean =>
  tryOr(() => Object.keys(JSON.parse(String(inflateSync(Buffer.from(stored, 'base64')))).sources ?? {}).length > 0, true);
