/** Values of some partition columns, by their positions in `partitioned by`. It matches each partition that has all of these values. */
export type PartitionPattern = Readonly<Record<number, string | null>>;

type Partition = readonly (string | null)[];

/**
 * The partitions that `insert overwrite … partition (…)` replaces. Only the clause's columns (`named`, by id) select them, so `partition (day = …)`
 * replaces all regions of that day. `fixed` has the clause's values by column id; its other columns take the values of the `added` partitions.
 */
export function replacedPartitions(
  partitionedBy: readonly number[],
  named: readonly number[],
  fixed: ReadonlyMap<number, string | null>,
  added: readonly Partition[],
): { patterns: PartitionPattern[]; includes(partition: Partition): boolean } {
  const positions = named.map((id) => partitionedBy.indexOf(id));
  const keyOf = (partition: Partition): string => JSON.stringify(Object.fromEntries(positions.map((at) => [at, partition[at]])));
  const isStatic = named.every((id) => fixed.has(id));
  const keys = new Set((isStatic ? [partitionedBy.map((id) => fixed.get(id) ?? null)] : added).map(keyOf));
  return { patterns: [...keys].map((key) => JSON.parse(key)), includes: (partition) => keys.has(keyOf(partition)) };
}
