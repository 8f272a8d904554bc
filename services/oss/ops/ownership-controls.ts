import { isOwnership } from '../core/bucket-ownership.ts';
import { childrenOf, textOf, xmlDocument, xmlGroup, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { BucketCall, Operation } from './operation.ts';
import { readDocument } from './read-document.ts';

/** S3's PutBucketOwnershipControls. The setting `ownership` decides whether the bucket's ACL applies. */
export const putOwnershipControls: Operation<BucketCall> = async ({ request, store, bucket }) => {
  const rules = childrenOf(await readDocument(request.body), 'Rule');
  const ownership = textOf(rules[0], 'ObjectOwnership');
  if (rules.length !== 1 || !isOwnership(ownership)) throw new S3Error('MalformedXML');
  await store.changeBucket(bucket.name, { settings: { ownership } });
  return {};
};

export const getOwnershipControls: Operation<BucketCall> = async ({ bucket }) => {
  const ownership = bucket.settings.ownership as string | undefined;
  if (ownership === undefined) throw new S3Error('OwnershipControlsNotFoundError');
  return { body: xmlDocument('OwnershipControls', xmlGroup('Rule', xmlText('ObjectOwnership', ownership))) };
};

export const deleteOwnershipControls: Operation<BucketCall> = async ({ store, bucket }) => {
  await store.changeBucket(bucket.name, { settings: { ownership: null } });
  return { status: 204 };
};
