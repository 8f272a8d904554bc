/** `dbt build` on one lasting DuckDB file, without any code of Feitian. */

import { execFile } from 'node:child_process';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import { writeFiles } from '../../services/libraries/tiny-packages.ts';
import { SOURCE_SCHEMAS } from './shop.ts';

export type Query = (sql: string) => Promise<unknown[][]>;

export interface Contents {
  /** `table` or `view`. */
  kind: string;
  /** Names and types. */
  columns: unknown[][];
  /** Each as JSON of its values' texts, sorted. */
  rows: string[];
}

/** @param kinds by the names of the relations */
export async function contentsOf(query: Query, kinds: Record<string, string>): Promise<Record<string, Contents>> {
  const contents: Record<string, Contents> = {};
  for (const [name, kind] of Object.entries(kinds)) {
    const columns = (await query(`describe ${name}`)).map((column) => column.slice(0, 2));
    const rows = await query(`select columns(*)::varchar from ${name}`);
    contents[name] = { kind, columns, rows: rows.map((row) => JSON.stringify(row)).sort() };
  }
  return contents;
}

export class PlainDbt {
  readonly #directory: string;
  readonly #packages: string;
  readonly #file: string;
  /** The sources are not part of what `restore` takes back, so it creates them again. */
  readonly #sourceChanges: string[] = [];

  constructor(directory: string, packages: string) {
    this.#directory = directory;
    this.#packages = packages;
    this.#file = join(directory, 'lasting.duckdb');
  }

  async changeSources(statements: readonly string[]): Promise<void> {
    this.#sourceChanges.push(...statements);
    await this.#run(statements);
  }

  /** @returns the names of the tests that have failed and warned. Any other failure is thrown. */
  async build(files: Record<string, string>, options: readonly string[]): Promise<{ failed: string[]; warned: string[] }> {
    const cwd = this.#directory;
    const profile = { target: 'prod', outputs: { prod: { type: 'duckdb', path: this.#file, schema: 'shop' } } };
    writeFiles(cwd, { ...files, 'profiles.yml': JSON.stringify({ shop: profile }) });
    const resultsFile = join(cwd, 'target/run_results.json');
    await rm(resultsFile, { force: true });
    const env = { ...process.env, PYTHONPATH: this.#packages, DO_NOT_TRACK: '1', TZ: 'UTC' };
    const args = ['-c', 'from dbt.cli.main import cli; cli()', 'build', '--profiles-dir', '.', ...options];
    const log = await new Promise<string>((resolve) => execFile('python3', args, { cwd, env }, (_, out, errors) => resolve(out + errors)));
    const text = await readFile(resultsFile, 'utf8').catch(() => Promise.reject(new Error(log)));
    const results: { status: string; unique_id: string }[] = JSON.parse(text).results;
    const namesWith = (status: string) => results.filter((each) => each.status === status).map((each) => each.unique_id.split('.')[2]!);
    if (namesWith('error').length > 0) throw new Error(log);
    return { failed: namesWith('fail'), warned: namesWith('warn') };
  }

  async copy(): Promise<Buffer> {
    await this.#run(['checkpoint']);
    return readFile(this.#file);
  }

  async restore(copy: Buffer): Promise<void> {
    await rm(`${this.#file}.wal`, { force: true });
    await writeFile(this.#file, copy);
    await this.#run([...SOURCE_SCHEMAS.map((schema) => `drop schema ${schema} cascade`), ...this.#sourceChanges]);
  }

  contents(): Promise<Record<string, Contents>> {
    return this.#open(async (query) => {
      const kinds = await query(
        `select table_schema || '.' || table_name, if(table_type = 'VIEW', 'view', 'table') from information_schema.tables
         where table_schema not in ('${SOURCE_SCHEMAS.join("', '")}')`,
      );
      return contentsOf(query, Object.fromEntries(kinds));
    });
  }

  #run(statements: readonly string[]): Promise<void> {
    return this.#open(async (query) => {
      for (const statement of statements) await query(statement);
    });
  }

  async #open<T>(use: (query: Query) => Promise<T>): Promise<T> {
    const instance = await DuckDBInstance.create(this.#file, { autoinstall_known_extensions: 'false' });
    const connection = await instance.connect();
    try {
      return await use(async (sql) => (await connection.runAndReadAll(sql)).getRowsJson());
    } finally {
      connection.closeSync();
      instance.closeSync();
    }
  }
}
