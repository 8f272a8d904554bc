import type { Item } from '../contract.ts';
import type { Table } from '../core/table.ts';
import { pick } from '../core/value.ts';
import { partitionRange } from '../store/keys.ts';
import { bytesInRange } from '../store/read.ts';
import type { Call } from './call.ts';

/** `ItemCollectionMetrics` by table: the size of each partition that was written. Only tables with local indexes report them. */
export async function collectionSizes(
  { store }: Call,
  written: readonly { table: Table; item: Item }[],
): Promise<Record<string, object[]> | undefined> {
  const withLocal = written.filter(({ table }) => table.indexes.some(({ kind }) => kind === 'local'));
  const partitions = new Map(withLocal.map((each) => [`${each.table.id}/${partitionRange(each.table, each.item).from}`, each]));
  const sizes = new Map<string, object[]>();
  for (const { table, item } of partitions.values()) {
    const gigabytes = Math.floor((await bytesInRange(store.db, table.id, partitionRange(table, item))) / 2 ** 30);
    const size = { ItemCollectionKey: pick(item, [table.partition[0]!.name]), SizeEstimateRangeGB: [gigabytes, gigabytes + 1] };
    sizes.set(table.name, [...(sizes.get(table.name) ?? []), size]);
  }
  return sizes.size > 0 ? Object.fromEntries(sizes) : undefined;
}
