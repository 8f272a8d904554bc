import { parseBucketTags, type Tags, tagSetXml } from '../core/tags.ts';
import { xmlDocument } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { BucketCall, Operation } from './operation.ts';
import { readDocument } from './read-document.ts';

/** S3's PutBucketTagging. The tags are stored in the bucket's settings; null removes a setting. */
export const putBucketTagging: Operation<BucketCall> = async ({ request, store, bucket }) => {
  const tagging = parseBucketTags(await readDocument(request.body));
  await store.changeBucket(bucket.name, { settings: { tagging } });
  return { status: 204 };
};

export const getBucketTagging: Operation<BucketCall> = async ({ bucket }) => {
  const tagging = bucket.settings.tagging as Tags | undefined;
  if (!tagging) throw new S3Error('NoSuchTagSet');
  return { body: xmlDocument('Tagging', tagSetXml(tagging)) };
};

export const deleteBucketTagging: Operation<BucketCall> = async ({ store, bucket }) => {
  await store.changeBucket(bucket.name, { settings: { tagging: null } });
  return { status: 204 };
};
