/** How merges, changes of rows and compactions read a table's files: with the reader of queries, which skips deleted rows. */
import { createReadStream } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { newId } from '../../base/ids.ts';
import { asTableFiles, FileInput, LocalFiles, quotedName, type TableFile as ReadableFile, sparseTable } from '../../datasets/client.ts';
import { rangesOf } from '../../fuxi/client.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { TableFile } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { ROW_ID_COLUMNS } from '../engine/target.ts';
import type { Workspace } from '../loads/plan-load.ts';
import type { Files } from './table-work.ts';

export interface FileWorkspace extends Workspace {
  pangu: PanguClient;
  signal: AbortSignal;
}

interface Selection {
  files: Readonly<Files>;
  columns: readonly TableColumn[];
  /** For one file: only the row groups that have one of these rows are read. */
  positions?: readonly number[] | undefined;
  /** @default the files are in Pangu */
  isLocal?: boolean | undefined;
}

export function readableFiles(pangu: PanguClient, files: Readonly<Files>, signal?: AbortSignal): ReadableFile[] {
  const input = new FileInput({ pangu, objects: () => Promise.reject(new Error('a table has no objects')) }, [], { kind: 'parquet' });
  return asTableFiles(input, { files: files.map(({ path }) => path), sizes: files.map(({ size }) => size) }, () =>
    signal?.throwIfAborted(),
  );
}

const readableLocalFile = ({ path, size }: Files[number]): ReadableFile => ({
  path,
  size,
  isCompressed: false,
  read: (start, length) => createReadStream(path, { start, end: start + length - 1 }),
});

/** Fetches these columns. `use` gets the quoted name of a view that has them and the row ids, and the rows of the largest row group. */
export async function withFileRows<T>(
  { pangu, connection, directory: parent, signal }: FileWorkspace,
  { files, columns, positions, isLocal }: Selection,
  use: (view: string, groupRows: number) => Promise<T>,
): Promise<T> {
  const [name, directory] = [newId('rows'), await mkdtemp(join(parent, 'rows-'))];
  const used = new LocalFiles(directory, 0).begin();
  const reads = { columns: new Set(columns.map((column) => column.name)), filters: [new Map()], rowsMax: Number.POSITIVE_INFINITY };
  const readable = isLocal ? files.map(readableLocalFile) : readableFiles(pangu, files, signal);
  const choose = (rowGroups?: [number, number, number][]) =>
    sparseTable(connection, name, readable, [...columns, ...ROW_ID_COLUMNS], { used, rowGroups }).choose(reads);
  try {
    const all = await choose();
    const ranges = positions && rangesOf(groupsWith(all.rowGroups, positions));
    const chosen = ranges ? await choose(ranges.map(([from, to]) => [0, from, to - from])) : all;
    await chosen.fetch();
    const result = await use(
      quotedName(name),
      all.rowGroups.reduce((max, { rows }) => Math.max(max, rows), 1),
    );
    await connection.run(`drop view ${quotedName(name)}`);
    return result;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** @param positions ascending */
function groupsWith(groups: readonly { rows: number }[], positions: readonly number[]): number[] {
  let [end, next] = [0, 0];
  return groups.flatMap(({ rows }, group) => {
    const first = next;
    for (end += rows; positions[next]! < end; ) next++;
    return next > first ? group : [];
  });
}

export const countOf = async ({ connection }: Pick<Workspace, 'connection'>, rows: string): Promise<number> =>
  Number((await connection.runAndReadAll(`select count(*) from ${rows}`)).value(0, 0));

export const columnListSql = (columns: readonly TableColumn[]): string => columns.map(({ name }) => quotedName(name)).join(', ');

/** Equal values can still differ for a reader, as 0.0 and -0.0 do, or one month and 30 days. */
export const differsSql = (a: string, b: string): string =>
  `((${a}) is distinct from (${b}) or (${a})::varchar is distinct from (${b})::varchar)`;

export type Upload = (local: TableFile[]) => Promise<TableFile[]>;

export const uploadAndRemove = (upload: Upload, local: TableFile[]): Promise<TableFile[]> =>
  upload(local).finally(() => Promise.all(local.map(({ path }) => rm(path))));
