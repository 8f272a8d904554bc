import { checkResources, parsePolicy } from '../core/parse-policy.ts';
import { isPublic } from '../core/policy.ts';
import { xmlDocument, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { Bucket } from '../store-contract.ts';
import type { BucketCall, Operation } from './operation.ts';
import { readText } from './read-document.ts';

/** Policy size limit, as in S3. */
const POLICY_BYTES_MAX = 20 * 1024;

/** S3's PutBucketPolicy. Each principal must be `*` or the id of an existing access key (`hasKey`). */
export const putBucketPolicy: Operation<BucketCall> = async ({ request, store, bucket, hasKey }) => {
  const text = await readText(request.body, POLICY_BYTES_MAX);
  const policy = parsePolicy(text);
  const principals = policy.statements.flatMap((statement) => statement.principals);
  const keys = new Set(principals.filter((principal) => principal !== '*'));
  for (const key of keys) if (!(await hasKey(key))) throw new S3Error('MalformedPolicy', 'Invalid principal in policy');
  checkResources(policy, bucket.name);
  await store.changeBucket(bucket.name, { settings: { policy: text } });
  return { status: 204 };
};

export const getBucketPolicy: Operation<BucketCall> = async ({ bucket }) => ({
  headers: { 'content-type': 'application/json' },
  body: policyOf(bucket),
});

export const getBucketPolicyStatus: Operation<BucketCall> = async ({ bucket }) => ({
  body: xmlDocument('PolicyStatus', xmlText('IsPublic', isPublic(parsePolicy(policyOf(bucket))))),
});

export const deleteBucketPolicy: Operation<BucketCall> = async ({ store, bucket }) => {
  await store.changeBucket(bucket.name, { settings: { policy: null } });
  return { status: 204 };
};

function policyOf({ settings }: Bucket): string {
  if (settings.policy === undefined) throw new S3Error('NoSuchBucketPolicy');
  return settings.policy as string;
}
