/** Plans the removal of the rows that a load replaces: those with its keys, or with the stale keys of its `changes`. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted } from '../../base/sql-quote.ts';
import { type LooseColumn, loosenessOf, normalizedSql } from '../../connections/keys-contract.ts';
import { knownColumn } from '../core/alter-columns.ts';
import { batchesByPath } from '../core/batches.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { isOrdered } from '../core/table-columns.ts';
import { removalOf } from '../tasks/plan-removal.ts';
import type { TableWork } from '../tasks/table-work.ts';
import { overlap, pathsHashOf, type StagedLoad } from './manifest.ts';

/** The files that may have such rows. `isOutdated`: the changes are for other files than the table has now. */
export async function findCandidates(
  connection: DuckDBConnection,
  table: StoredTable,
  load: StagedLoad,
  looseColumns?: readonly LooseColumn[],
): Promise<{ candidates: TableFile[]; isOutdated?: boolean }> {
  if (!load.changes) return { candidates: await mergeCandidates(connection, table, load, looseColumns) };
  const isOutdated = load.changes.pathsHash !== pathsHashOf(table.files.map(({ path }) => path));
  return { candidates: isOutdated || !load.changes.stale?.files.length ? [] : table.files, isOutdated };
}

export function mergeWork(
  { layout, key = [], files, changes, replaces }: StagedLoad,
  candidates: readonly TableFile[],
  markable: Record<string, TableFile>,
  looseColumns?: LooseColumn[],
): TableWork {
  const partitions = Object.fromEntries(candidates.map(({ path, partition }) => [path, partition]));
  if (changes?.stale) return { ...removalOf(layout.columns, changes.stale), markable, rewrite: { columns: layout.columns, partitions } };
  const batches = batchesByPath(candidates);
  return { kind: 'merge', layout, key, looseColumns, newFiles: files.length, partitions, batches, markable, comparesValues: !replaces };
}

/** Leaves out the files whose statistics exclude all keys of the load. */
export async function mergeCandidates(
  connection: DuckDBConnection,
  table: StoredTable,
  { files, key, layout, partition, rewritten }: StagedLoad,
  looseColumns?: readonly LooseColumn[],
): Promise<TableFile[]> {
  if (files.length === 0) return [];
  const outdated = new Set(rewritten?.remove);
  let candidates = [...table.files, ...(rewritten?.add ?? [])].filter(
    (file) => !outdated.has(file.path) && overlap(partition, file.partition),
  );
  for (const column of key!.map((name) => knownColumn(layout.columns, name))) {
    const loose = loosenessOf(column, looseColumns);
    // Bounds tell nothing about a text in another case.
    if (!isOrdered(column.type) || loose?.ignoresCase) continue;
    const answer = await connection.runAndReadAll(
      `select old.position::int from ${boundsSql(candidates, column)} as old,
         (select min(low) as low, max(high) as high, bool_and(low is not null and high is not null) as is_known from ${boundsSql(files, column)}) as new
       where new.is_known and (old.high < ${normalizedSql('new.low', loose)} or ${normalizedSql('old.low', loose)} > new.high)`,
    );
    const outside = new Set(answer.getRows().flat());
    candidates = candidates.filter((_, position) => !outside.has(position));
  }
  return candidates;
}

/** Bounds are text, which only DuckDB can compare as values. */
function boundsSql(files: readonly TableFile[], { id, type }: TableColumn): string {
  const values = (bound: 'min' | 'max'): string =>
    `try_cast(unnest(from_json(${quoted(JSON.stringify(files.map(({ ranges }) => ranges?.[id]?.[bound] ?? null)))}, '["VARCHAR"]')) as ${type})`;
  return `(select unnest(range(${files.length})) as position, ${values('min')} as low, ${values('max')} as high)`;
}
