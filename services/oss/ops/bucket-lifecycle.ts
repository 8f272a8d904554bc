import type { LifecycleRule } from '../core/lifecycle.ts';
import { lifecycleRuleXml, parseLifecycle } from '../core/lifecycle-document.ts';
import { xmlDocument } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { BucketCall, Operation } from './operation.ts';
import { readDocument } from './read-document.ts';

/** Only stores the rules; the daily lifecycle workflow applies them. */
export const putBucketLifecycle: Operation<BucketCall> = async ({ request, store, bucket }) => {
  const lifecycle = parseLifecycle(await readDocument(request.body));
  await store.changeBucket(bucket.name, { settings: { lifecycle } });
  return {};
};

export const getBucketLifecycle: Operation<BucketCall> = async ({ bucket }) => {
  const rules = bucket.settings.lifecycle as readonly LifecycleRule[] | undefined;
  if (!rules) throw new S3Error('NoSuchLifecycleConfiguration');
  return { body: xmlDocument('LifecycleConfiguration', ...rules.map(lifecycleRuleXml)) };
};

export const deleteBucketLifecycle: Operation<BucketCall> = async ({ store, bucket }) => {
  await store.changeBucket(bucket.name, { settings: { lifecycle: null } });
  return { status: 204 };
};
