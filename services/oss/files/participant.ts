import { randomInt } from 'node:crypto';
import { eq } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import type { Participant } from '../../pangu/participant-contract.ts';
import { OssFilesError, type PrefixPublication } from '../files-contract.ts';
import { pathOfFile } from '../store/files.ts';
import { beginPublication, commitPublication, deleteOldPublications } from '../store/publish.ts';
import { USAGE_SHARDS } from '../store/usage.ts';
import { buckets } from '../tables.ts';
import { withFileErrors } from './file-errors.ts';

/** Turns a job's files into objects, in the transaction of Pangu's `publish`. Errors: NoSuchBucket, ObjectExists, QuotaExceeded. */
export const publishObjects: Participant<readonly PrefixPublication[]>['commit'] = async ({ tx, moveFiles }, wanted) => {
  const shard = randomInt(USAGE_SHARDS);
  for (const { bucket: name, ...others } of wanted) {
    const [bucket] = await tx.select({ id: buckets.id, name: buckets.name }).from(buckets).where(eq(buckets.name, name));
    if (!bucket) throw new OssFilesError('NoSuchBucket', `there is no bucket ${name}`);
    const publication = { ...others, bucket };
    const ids = await beginPublication(tx, publication);
    if (!ids) continue;
    const moved = await moveFiles(publication.files.map(({ from }, i) => ({ from, to: pathOfFile(ids[i]!) })));
    await withFileErrors(() => commitPublication(tx, publication, { ids, moved, shard }));
  }
  await deleteOldPublications(tx);
};

/** Holds up all other writes to a bucket until the transaction ends, because a key that does not exist yet can't be locked. @returns its id */
export async function lockBucket(tx: Queryable, name: string): Promise<number | undefined> {
  const [bucket] = await tx.select({ id: buckets.id }).from(buckets).where(eq(buckets.name, name)).for('update');
  return bucket?.id;
}
