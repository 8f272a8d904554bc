/** Plans the removal of the rows that a load replaces: those with its keys, or with the stale keys of its keyed task. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted } from '../../base/sql-quote.ts';
import { type LooseColumn, loosenessOf, normalizedSql } from '../../connections/keys-contract.ts';
import { knownColumn } from '../core/alter-columns.ts';
import { applyChange } from '../core/apply-change.ts';
import { batchesByPath } from '../core/batches.ts';
import { markableFiles } from '../core/deleted-share.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { overlap } from '../core/table-change.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { isOrdered } from '../core/table-columns.ts';
import { removalOf } from '../tasks/plan-removal.ts';
import type { TableWork } from '../tasks/table-work.ts';
import type { LoadManifest } from './manifest.ts';

/** The files that may have such rows. */
export async function findCandidates(
  connection: DuckDBConnection,
  table: StoredTable,
  manifest: LoadManifest,
  collations?: readonly LooseColumn[],
): Promise<TableFile[]> {
  const { keyed } = manifest.load;
  if (!keyed) return mergeCandidates(connection, table, manifest, collations);
  return keyed.stale.files.length > 0 ? table.files : [];
}

export function mergeWork(
  { changes: [{ layout, add, expects }], load: { request, keyed } }: LoadManifest,
  candidates: readonly TableFile[],
  collations?: LooseColumn[],
): TableWork {
  const markable = markableFiles(candidates);
  const partitions = Object.fromEntries(candidates.map(({ path, partition }) => [path, partition]));
  if (keyed) return { ...removalOf(layout.columns, keyed.stale), markable, rewrite: { columns: layout.columns, partitions } };
  const { key = [] } = request.destination;
  const batches = batchesByPath(candidates);
  const comparesValues = !expects.columns[0].replaces;
  return { kind: 'merge', layout, key, looseColumns: collations, newFiles: add.length, partitions, batches, markable, comparesValues };
}

/** Leaves out the files whose statistics exclude all keys of the load. */
async function mergeCandidates(
  connection: DuckDBConnection,
  table: StoredTable,
  { changes: [change], load }: LoadManifest,
  collations?: readonly LooseColumn[],
): Promise<TableFile[]> {
  const { add: files, layout, partition } = change;
  const { key = [] } = load.request.destination;
  if (files.length === 0) return [];
  // The load may have retyped some of the table's files.
  const present = applyChange(table, { ...change, add: [], writer: undefined }, Date.now()).files;
  let candidates = present.filter((file) => overlap(partition, file.partition));
  for (const column of key.map((name) => knownColumn(layout.columns, name))) {
    const collation = loosenessOf(column, collations);
    // Bounds tell nothing about a text in another case.
    if (!isOrdered(column.type) || collation?.ignoresCase) continue;
    const answer = await connection.runAndReadAll(
      `select old.position::int from ${boundsSql(candidates, column)} as old,
         (select min(low) as low, max(high) as high, bool_and(low is not null and high is not null) as is_known from ${boundsSql(files, column)}) as new
       where new.is_known and (old.high < ${normalizedSql('new.low', collation)} or ${normalizedSql('old.low', collation)} > new.high)`,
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
