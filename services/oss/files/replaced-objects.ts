/** Keeps the bytes of the objects that a publication has replaced, for an undo. They are in no bucket meanwhile, and count for no bucket's quota. */

import { randomInt } from 'node:crypto';
import { eq } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import { jsonHash } from '../../base/json-hash.ts';
import type { Reversible } from '../../pangu/participant-contract.ts';
import { LIST_MAX } from '../files-contract.ts';
import { listObjects } from '../store/list.ts';
import { deletePublications, holdFiles } from '../store/publish.ts';
import { replaceLatest } from '../store/replace.ts';
import { USAGE_SHARDS } from '../store/usage.ts';
import type { ObjectVersion } from '../store-contract.ts';
import { publications } from '../tables.ts';
import { withFileErrors } from './file-errors.ts';
import { lockBucket } from './participant.ts';

type StoredObject = Pick<ObjectVersion, 'key' | 'content' | 'etag' | 'details'>;

interface SavedObjects {
  published: string;
  /** Absent if the publication has left the objects as they were. */
  old?: { hold: string; objects: StoredObject[] };
}

/** Holds up other writes to the bucket. */
async function lockAndList(tx: Queryable, { location }: { location: string }): Promise<StoredObject[]> {
  const [, , name = '', ...prefix] = location.split('/');
  const bucket = await lockBucket(tx, name);
  const objects: StoredObject[] = [];
  if (bucket === undefined) return objects;
  let after: string | undefined;
  do {
    const page = await listObjects(tx, bucket, { prefix: `${prefix.join('/')}/`, after, max: LIST_MAX });
    objects.push(...page.objects.map(({ key, content, etag, details }) => ({ key, content, etag, details })));
    after = page.next;
  } while (after !== undefined);
  return objects;
}

const hashOf = (objects: readonly StoredObject[]): string => jsonHash(objects.map(({ key, etag, details }) => [key, etag, details]));

export const replacedObjects: Reversible<{ location: string }, StoredObject[], SavedObjects> = {
  inspect: lockAndList,

  async keep(tx, target, objects) {
    const published = hashOf(await lockAndList(tx, target));
    if (published === hashOf(objects)) return { saved: { published }, bytes: 0, files: 0 };
    const hold = await holdFiles(
      tx,
      objects.flatMap(({ content }) => content.extents.map(([id]) => id)),
    );
    return {
      saved: { published, old: { hold, objects } },
      bytes: objects.reduce((sum, { content }) => sum + content.size, 0),
      files: objects.length,
    };
  },

  async restore(tx, target, { published, old }) {
    const now = await lockAndList(tx, target);
    if (hashOf(now) !== published) return 'changed';
    if (!old) return 'restored';
    if ((await deletePublications(tx, eq(publications.id, old.hold))) === 0) return 'gone';
    const bucket = target.location.split('/')[2]!;
    const keys = new Set(old.objects.map(({ key }) => key));
    const deleted = now.filter(({ key }) => !keys.has(key)).map(({ key }) => ({ bucket, key }));
    // The deletions come first, because they make room in the bucket's quota.
    for (const writes of [deleted, old.objects.map(({ key, ...object }) => ({ bucket, key, object }))])
      for (const outcome of await replaceLatest(tx, writes, { shard: randomInt(USAGE_SHARDS) }))
        if ('refused' in outcome) await withFileErrors(() => Promise.reject(outcome.refused));
    return 'restored';
  },

  async release(tx, { old }) {
    if (old) await deletePublications(tx, eq(publications.id, old.hold));
  },
};
