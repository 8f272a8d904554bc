/**
 * Collects the rows of a transaction's `insert … values` in this process, so that they share their files. Each value is checked by its own statement.
 * Any other statement, and the commit, stores the rows first.
 */

import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBType } from '@duckdb/node-api';
import { newId } from '../../base/ids.ts';
import { restoredSql } from '../../base/stored-type.ts';
import { quoted } from '../../datasets/client.ts';
import type { ChangeOf } from '../core/change.ts';
import { isUnion } from '../core/column-form.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import type { QueryServices } from './open-query.ts';
import { takeTurn } from './turns.ts';
import { writeFiles } from './write-files.ts';

export interface InsertTarget {
  table: StoredTable;
  change: ChangeOf<'insert'>;
  /** The column of each value. */
  columns: TableColumn[];
}

type Rows = (string | null)[][];
/** Either text for each column of the table, or local Parquet files. */
type Part = { table: StoredTable; bytes: number } & ({ rows: Rows } | { paths: string[] });

/** Bounds the memory of a session, and the files that DuckDB opens together. */
const BYTES_MAX = 16 << 20;
const VALUE_BYTES = 32;
const FILE_BYTES = 32 << 10;

export class InsertBuffer {
  /** By the heads of statements, and the types of parameters by their whole text. Both hold until the session runs another kind of statement. */
  readonly targets = new Map<string, InsertTarget>();
  readonly parameters = new Map<string, readonly DuckDBType[]>();
  readonly #directory: string;
  /** Only grows until it is replaced, so a savepoint needs no copy. */
  #parts: Part[] = [];
  #bytes = 0;
  #hasFiles = false;

  constructor(scratchDirectory: string) {
    this.#directory = join(scratchDirectory, newId('query'));
  }

  get isEmpty(): boolean {
    return this.#parts.length === 0;
  }

  get isFull(): boolean {
    return this.#bytes > BYTES_MAX;
  }

  addRows({ table, columns }: InsertTarget, given: Rows): void {
    const positions = table.columns.map((column) => columns.indexOf(column));
    const rows = given.map((row) => positions.map((position) => row[position] ?? null));
    this.#add({ table, rows, bytes: rows.flat().reduce((sum, text) => sum + VALUE_BYTES + (text?.length ?? 0), 0) });
  }

  /** Takes over local files. */
  async addFiles(table: StoredTable, files: readonly TableFile[]): Promise<void> {
    const paths: string[] = [];
    for (const { path } of files) {
      paths.push(await this.#newPath());
      await rename(path, paths.at(-1)!);
    }
    this.#add({ table, paths, bytes: files.reduce((sum, { size }) => sum + FILE_BYTES + size, 0) });
  }

  /** @returns a function that undoes all later calls */
  savepoint(): () => void {
    const [parts, { length }, bytes] = [this.#parts, this.#parts, this.#bytes];
    return () => {
      [this.#parts, this.#bytes] = [parts.slice(0, length), bytes];
      this.forgetTargets();
    };
  }

  forgetTargets(): void {
    this.targets.clear();
    this.parameters.clear();
  }

  /** Adds the rows to the open transaction. */
  async flush({ database, store }: QueryServices, signal: AbortSignal): Promise<void> {
    const layoutOf = new Map(
      [...new Set(this.#parts.map(({ table }) => table))].map((table) => [table, JSON.stringify([table.id, table.columns])]),
    );
    const workspace = { directory: await this.#newPath(), connection: await database.connect() };
    try {
      await mkdir(workspace.directory);
      for (const layout of new Set(layoutOf.values())) {
        const parts = this.#parts.filter((part) => layoutOf.get(part.table) === layout);
        const { table } = parts[0]!;
        const files = await takeTurn(signal, async () =>
          writeFiles(workspace.connection, await queryOf(parts, workspace.directory), table, workspace.directory),
        );
        await store.publish(table.id, { change: 'insert', add: await store.store(table.id, files, signal), remove: [] });
        this.#parts = this.#parts.filter((part) => layoutOf.get(part.table) !== layout);
      }
      this.#bytes = 0;
    } finally {
      workspace.connection.closeSync();
      await rm(workspace.directory, { recursive: true, force: true });
    }
  }

  /** Call it when the transaction ends. Until then, a savepoint may need the local files. */
  async clear(): Promise<void> {
    [this.#parts, this.#bytes] = [[], 0];
    this.forgetTargets();
    if (this.#hasFiles) await rm(this.#directory, { recursive: true, force: true });
    this.#hasFiles = false;
  }

  #add(part: Part): void {
    this.#parts.push(part);
    this.#bytes += part.bytes;
  }

  async #newPath(): Promise<string> {
    this.#hasFiles = true;
    await mkdir(this.#directory, { recursive: true });
    return join(this.#directory, newId());
  }
}

/** A query for the rows of these parts of one table, in their order. */
async function queryOf(parts: readonly Part[], directory: string): Promise<string> {
  const { columns } = parts[0]!.table;
  const [lines, files]: [string[], { path: string; position: number }[]] = [[], []];
  for (const part of parts)
    if ('paths' in part) for (const path of part.paths) files.push({ path, position: lines.length + files.length });
    else for (const texts of part.rows) lines.push(JSON.stringify({ texts, position: lines.length + files.length }));

  const [path, names] = [join(directory, 'rows.json'), columns.map((_, i) => `c${i}`)];
  await writeFile(path, lines.join('\n'));
  const lineBytes = lines.reduce((max, line) => Math.max(max, Buffer.byteLength(line) + 1), 0);
  // No text is a plain value of a union, and DuckDB may refuse to cast one.
  const parsed = columns.map(({ type }, i) => `cast(${isUnion(type) ? 'null' : `texts[${i + 1}]`} as ${type}) as c${i}`);
  const ofText = `select ${parsed}, position, 0 as in_file
    from read_ndjson(${quoted(path)}, columns = {texts: 'varchar[]', position: 'int'}, maximum_object_size = ${lineBytes}, hive_partitioning = false)`;
  const restored = columns.map(({ type }, i) => `${restoredSql(`c${i}`, type)} as c${i}`);
  const ofFiles = `select ${restored}, [${files.map(({ position }) => position)}][file_index::bigint + 1] as position, file_row_number as in_file
    from read_parquet([${files.map((file) => quoted(file.path))}], hive_partitioning = false) as stored(${names})`;
  const sources = [...(lines.length > 0 ? [ofText] : []), ...(files.length > 0 ? [ofFiles] : [])];
  return `select ${names} from (${sources.join(' union all ')}) order by position, in_file`;
}
