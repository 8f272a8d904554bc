/** Files in partitions: those of tables, and those in directories such as `year=2026`. A query leaves out partitions by its conditions, before it fetches anything. */
import type { KnownRanges, Partitions } from '../../datasets/client.ts';
import { pathValue } from '../../datasets/client.ts';
import type { TableReading } from '../../datasets/contract.ts';
import { keyOf } from '../core/table-columns.ts';
import type { StoredTable, TableFile } from '../store/stored-table.ts';
import type { Source } from './open-source.ts';

export interface PartitionedFiles {
  partitions: Partitions;
  /** Of each file: the place of its partition. */
  places: number[];
}

/** @param named the columns that the query names, in lower case. @returns undefined if it can't leave out any partition */
export function findPartitions(
  { files, columns, partitionedBy = [] }: Pick<Source, 'files' | 'columns' | 'partitionedBy'>,
  reading: TableReading,
  named: ReadonlySet<string>,
): PartitionedFiles | undefined {
  const ofPath = reading.columns.flatMap(({ name, isOfPath }) => (isOfPath ? [name] : []));
  const keys = columns ? partitionedBy.map((id) => columns.find((column) => column.id === id)!.name) : ofPath;
  if (!keys.some((name) => named.has(name.toLowerCase()))) return undefined;
  const partitions = new Map<string, { place: number; values: (string | null)[] }>();
  const places = files.map(({ path, partition }) => {
    const values = partition ?? keys.map((name) => pathValue(path, name));
    const key = JSON.stringify(values);
    const known = partitions.get(key) ?? { place: partitions.size, values };
    partitions.set(key, known);
    return known.place;
  });
  return { partitions: { columns: keys, values: [...partitions.values()].map(({ values }) => values) }, places };
}

/** What the catalogue knows of the values in a file. */
export function knownRanges({ ranges }: Partial<Pick<TableFile, 'ranges'>>, columns: StoredTable['columns']): KnownRanges {
  const known = columns.flatMap((column) => {
    const { min, max } = ranges?.[column.id] ?? {};
    return min === undefined || max === undefined ? [] : [[keyOf(column), { type: column.type, min, max }] as const];
  });
  return new Map(known);
}
