/** Plans the writing of many of a table's files as one stage, whose instances run do-table-work.ts. */

import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import type { LooseColumn } from '../../connections/keys-contract.ts';
import { balancedRanges } from '../../fuxi/client.ts';
import type { KeySearch } from '../../fuxi/keyed-query-contract.ts';
import type { QueryPlan } from '../../fuxi/query-contract.ts';
import type { StaleKeys, TableRows } from '../../fuxi/tables-contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { LoadPlan } from '../core/load-change.ts';
import type { TableLayout } from '../core/load-target.ts';
import type { TableFile } from '../core/stored-table.ts';
import type { RowRewrite, WrittenFiles } from '../engine/changes/rewrite-file.ts';

export type Files = TableRows['files'];

export type TableWork =
  | { kind: 'load'; columns: TableRows['columns']; plan: LoadPlan }
  /** The last `newFiles` of each instance have the new rows. The partitions and batches of the others are by path. */
  | {
      kind: 'merge';
      layout: TableLayout;
      key: string[];
      looseColumns?: LooseColumn[] | undefined;
      newFiles: number;
      partitions: Record<string, (string | null)[]>;
      batches: Record<string, string | undefined>;
      markable?: RowRewrite['markable'];
      comparesValues?: boolean;
    }
  /** The last `keyFiles` of each instance list the keys whose rows are removed. Without `rewrite`, a file is marked or left alone, but never rewritten. */
  | (Pick<StaleKeys, 'keySql' | 'hasValues'> & {
      kind: 'remove';
      keyColumns: TableLayout['columns'];
      keyFiles: number;
      markable: RowRewrite['markable'];
      rewrite?: { columns: TableLayout['columns']; partitions: Record<string, (string | null)[]> };
    })
  /** One instance compares the files of a table with those that would replace them. */
  | { kind: 'compare'; columns: TableLayout['columns']; old: TableFile[]; fresh: TableFile[]; markable: Record<string, TableFile> }
  /** One instance lists the changed keys of a query with `cache.by`. */
  | ({ kind: 'keys' } & KeySearch)
  /** Each file is written again, as one file with the same rows. */
  | { kind: 'compact'; columns: TableLayout['columns'] }
  /** Each of the table's files is followed by one with its changes. */
  | ({ kind: 'rewrite' } & RowRewrite);

const LISTS_AT_ONCE = 16;

export const sizeOfFiles = (files: Readonly<Files>): number => files.reduce((sum, { size }) => sum + size, 0);

/** @param units the files, in groups that one instance must get together. Their order is kept. @param shared the files that every instance gets */
export function planTableWork(
  work: TableWork,
  units: readonly Files[],
  instancesMax: number,
  directory: string,
  shared: Files = [],
): QueryPlan {
  const own = units.flat();
  const files = [...own, ...shared];
  let next = 0;
  const instances = balancedRanges(units.map(sizeOfFiles), sizeOfFiles(own) / instancesMax).map(({ from, to }) =>
    units
      .slice(from, to)
      .flat()
      .map((): [number, number, number] => [next++, 0, 1])
      .concat(shared.map((_, i) => [own.length + i, 0, 1])),
  );
  return {
    partitions: instances.length,
    tables: { files: { format: 'parquet', files: files.map(({ path }) => path), sizes: files.map(({ size }) => size), instances } },
    stages: [{ name: work.kind, instances: 'all', sql: '', reads: { files: { table: 'files' } }, writes: { directory, work } }],
  };
}

/** Joins the outputs of the instances. */
export async function readWrittenFiles(pangu: PanguClient, lists: readonly string[]): Promise<WrittenFiles> {
  const all: WrittenFiles[] = [];
  await inParallelUntilFailure(lists.entries(), LISTS_AT_ONCE, async ([i, path]) => {
    all[i] = JSON.parse(String(await pangu.readFile(path)));
  });
  return joinWrittenFiles(all);
}

export function joinWrittenFiles(all: readonly WrittenFiles[]): WrittenFiles & { remove: string[] } {
  const matched = String(all.reduce((sum, { checksums }) => sum + BigInt(checksums?.matched ?? 0), 0n));
  return {
    add: all.flatMap(({ add }) => add),
    remove: all.flatMap(({ remove = [] }) => remove),
    marked: Object.assign({}, ...all.map(({ marked }) => marked)),
    returned: all.flatMap(({ returned }) => returned),
    changesNothing: all.every(({ changesNothing, checksums }) => changesNothing && (checksums?.all ?? matched) === matched),
  };
}
