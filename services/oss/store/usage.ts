import { eq, sql } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import { quantity } from '../../base/units.ts';
import { S3Error } from '../error.ts';
import { buckets, usage } from '../tables.ts';
import type { VersionRow } from './version-row.ts';

/** A bucket's count of objects and bytes is split over this many rows (shards). Processes that use the same shard contend for its row. */
export const USAGE_SHARDS = 16;

/** How many objects and bytes a transaction adds to each bucket. */
export class UsageChanges {
  readonly #shard: number;
  readonly #changes = new Map<number, { objects: number; bytes: number }>();

  constructor(shard: number) {
    this.#shard = shard;
  }

  add(bucket: number, { isDeleteMarker, size }: Pick<VersionRow, 'isDeleteMarker' | 'size'>, sign: 1 | -1): void {
    if (isDeleteMarker) return;
    const change = this.#changes.get(bucket) ?? { objects: 0, bytes: 0 };
    change.objects += sign;
    change.bytes += sign * size;
    this.#changes.set(bucket, change);
  }

  async apply(tx: Queryable): Promise<void> {
    const changes = [...this.#changes]
      .filter(([, { objects, bytes }]) => objects !== 0 || bytes !== 0)
      .sort(([a], [b]) => a - b)
      .map(([bucket, change]) => ({ bucket, shard: this.#shard, ...change }));
    if (changes.length === 0) return;
    await tx
      .insert(usage)
      .values(changes)
      .onConflictDoUpdate({
        target: [usage.bucket, usage.shard],
        set: { objects: sql`${usage.objects} + excluded.objects`, bytes: sql`${usage.bytes} + excluded.bytes` },
      });
  }
}

export async function usageOf(db: Queryable, bucket: number): Promise<{ objects: number; bytes: number }> {
  const sum = (column: typeof usage.objects | typeof usage.bytes) => sql<number>`coalesce(sum(${column}), 0)::bigint`.mapWith(Number);
  const [row] = await db
    .select({ objects: sum(usage.objects), bytes: sum(usage.bytes) })
    .from(usage)
    .where(eq(usage.bucket, bucket));
  return row!;
}

/** Concurrent writes may exceed the quota together. Errors: QuotaExceeded. */
export async function checkQuota(tx: Queryable, bucket: number, more: { objects: number; bytes: number }): Promise<void> {
  const [limits] = await tx
    .select({ bytesMax: buckets.bytesMax, objectsMax: buckets.objectsMax })
    .from(buckets)
    .where(eq(buckets.id, bucket));
  const used = await usageOf(tx, bucket);
  if (limits!.bytesMax !== null && used.bytes + more.bytes > limits!.bytesMax)
    throw new S3Error(
      'QuotaExceeded',
      `The bucket may have ${limits!.bytesMax} bytes and has ${used.bytes}, so ${more.bytes} more do not fit.`,
    );
  if (limits!.objectsMax !== null && used.objects + more.objects > limits!.objectsMax)
    throw new S3Error('QuotaExceeded', `The bucket may have ${quantity(limits!.objectsMax!, 'object')} and has ${used.objects}.`);
}
