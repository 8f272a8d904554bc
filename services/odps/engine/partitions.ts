/** Partitioned files: of catalogue tables, or in directories such as `year=2026`. A query prunes partitions before it fetches anything. */
import { type KnownRanges, type Partitions, pathValue } from '../../datasets/client.ts';
import type { TableReading } from '../../datasets/contract.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { nameInFiles } from '../core/table-columns.ts';
import type { Source } from './open-source.ts';

export interface PartitionedFiles {
  partitions: Partitions;
  partitionIndexes: number[];
}

/** Groups a table's files by partition. Undefined if none can be pruned, because `usedColumns` (the query's, in lowercase) has no partition column. */
export function findPartitions(
  { files, columns, partitionedBy = [] }: Pick<Source, 'files' | 'columns' | 'partitionedBy'>,
  reading: TableReading,
  usedColumns: ReadonlySet<string>,
): PartitionedFiles | undefined {
  const pathColumnNames = reading.columns.flatMap(({ name, isOfPath }) => (isOfPath ? [name] : []));
  const keys = columns ? partitionedBy.map((id) => columns.find((column) => column.id === id)!.name) : pathColumnNames;
  if (!keys.some((name) => usedColumns.has(name.toLowerCase()))) return undefined;
  const partitions = new Map<string, { index: number; values: (string | null)[] }>();
  const partitionIndexes = files.map(({ path, partition }) => {
    const values = partition ?? keys.map((name) => pathValue(path, name));
    const key = JSON.stringify(values);
    const known = partitions.get(key) ?? { index: partitions.size, values };
    partitions.set(key, known);
    return known.index;
  });
  return { partitions: { columns: keys, values: [...partitions.values()].map(({ values }) => values) }, partitionIndexes };
}

/** A file's min/max statistics from the catalogue. */
export function knownRanges({ ranges }: Partial<Pick<TableFile, 'ranges'>>, columns: StoredTable['columns']): KnownRanges {
  const known = columns.flatMap((column) => {
    const { min, max } = ranges?.[column.id] ?? {};
    return min === undefined || max === undefined ? [] : [[nameInFiles(column), { type: column.type, min, max }] as const];
  });
  return new Map(known);
}
