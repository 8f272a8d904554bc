import { type CorsRule, corsRuleXml, parseCorsRules } from '../core/cors-rules.ts';
import { xmlDocument } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { BucketCall, Operation } from './operation.ts';
import { readDocument } from './read-document.ts';

/** S3's PutBucketCors, and below GetBucketCors and DeleteBucketCors. The rules are one of the bucket's settings; null removes it. */
export const putBucketCors: Operation<BucketCall> = async ({ request, store, bucket }) => {
  const cors = parseCorsRules(await readDocument(request.body));
  await store.changeBucket(bucket.name, { settings: { cors } });
  return {};
};

export const getBucketCors: Operation<BucketCall> = async ({ bucket }) => {
  const rules = bucket.settings.cors as readonly CorsRule[] | undefined;
  if (!rules) throw new S3Error('NoSuchCORSConfiguration');
  return { body: xmlDocument('CORSConfiguration', ...rules.map(corsRuleXml)) };
};

export const deleteBucketCors: Operation<BucketCall> = async ({ store, bucket }) => {
  await store.changeBucket(bucket.name, { settings: { cors: null } });
  return { status: 204 };
};
