import { eq } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import type { ServiceClient } from '../../kuafu/contract.ts';
import { LIST_MAX, OssFilesError, type ossFilesService } from '../files-contract.ts';
import { listObjects } from '../store/list.ts';
import type { ObjectPage } from '../store-contract.ts';
import { buckets } from '../tables.ts';

type Lister = Pick<ServiceClient<typeof ossFilesService>, 'list'>;

/** The method `list` of the service `oss-files`, but inside a transaction. */
export const objectLister = (db: Queryable): Lister => ({
  async list({ bucket: name, prefix, after }) {
    const [bucket] = await db.select({ id: buckets.id }).from(buckets).where(eq(buckets.name, name));
    if (!bucket) throw new OssFilesError('NoSuchBucket', `there is no bucket ${name}`);
    return listReply(await listObjects(db, bucket.id, { prefix, after, max: LIST_MAX }));
  },
});

export function listReply({ objects, next }: ObjectPage): Awaited<ReturnType<Lister['list']>> {
  const found = objects.map(({ key, versionId, content, modifiedAtMs, etag }) => ({
    key,
    size: content.size,
    // Includes ETag and time, because without versioning the id stays the same when an object is replaced.
    version: `${versionId} ${etag} ${modifiedAtMs}`,
    modifiedAtMs,
  }));
  return { objects: found, ...(next === undefined ? {} : { next }) };
}
