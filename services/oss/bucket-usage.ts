import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../base/database.ts';
import type { BucketUsage } from './contract.ts';

/** All buckets with their object count and size, sorted by name. */
export async function bucketsWithUsage(db: Queryable): Promise<BucketUsage[]> {
  return await rows<BucketUsage>(
    db,
    sql`
      select b.name, b.owner, floor(extract(epoch from b.created_at) * 1000)::bigint as "createdAtMs", b.versioning,
        coalesce(u.objects, 0)::bigint as objects, coalesce(u.bytes, 0)::bigint as bytes, b.objects_max as "objectsMax", b.bytes_max as "bytesMax"
      from oss.buckets b left join (select bucket, sum(objects) as objects, sum(bytes) as bytes from oss.usage group by bucket) u on u.bucket = b.id
      order by b.name collate "C"`,
  );
}
