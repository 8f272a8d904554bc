import type { TLSSocket } from 'node:tls';
import type { KeyHolder } from '../../access-keys/client.ts';
import { type Grant, isGranted } from '../core/acl.ts';
import { operationOf } from '../core/actions.ts';
import { allowsAcl } from '../core/bucket-ownership.ts';
import { coversKey, coversListing } from '../core/capability-cover.ts';
import { withoutMapping } from '../core/ip-range.ts';
import { parsePolicy } from '../core/parse-policy.ts';
import { evaluatePolicy, type Policy } from '../core/policy.ts';
import type { ConditionValues } from '../core/policy-conditions.ts';
import { S3Error } from '../core/s3-error.ts';
import type { Bucket } from '../store-contract.ts';
import type { Incoming } from './request.ts';

type Request = Incoming & { readonly caller?: KeyHolder };

const POLICY_ACTIONS = ['s3:GetBucketPolicy', 's3:PutBucketPolicy', 's3:DeleteBucketPolicy'];

/**
 * Throws AccessDenied unless the caller may do the S3 action. One of these is enough: a capability of its access key, ownership of the bucket, its
 * policy, or its ACL. A Deny in the policy overrides all, except that the bucket's administrators can always manage the policy itself.
 */
export function authorize(request: Request, cluster: string, action: string, bucket: Bucket, key?: string): void {
  const { caller } = request;
  const exactAction = request.query.has('versionId') ? versionedAction(action) : action;
  const isEntitled =
    caller !== undefined && (caller.accessKeyId === bucket.owner || hasCapability(request, cluster, exactAction, bucket.name, key));
  const isAboutPolicy = POLICY_ACTIONS.includes(action);
  if (isEntitled && isAboutPolicy) return;
  const decision = decideByPolicy(request, exactAction, bucket, key);
  if (decision === 'deny') throw refusal(caller, exactAction, resourceOf(bucket, key));
  if (isEntitled) return;
  if (decision === 'allow') {
    if (caller || !isAboutPolicy) return;
    throw new S3Error('MethodNotAllowed', undefined, { Method: request.method, ResourceType: 'BUCKETPOLICY' });
  }
  const grants = allowsAcl(bucket.settings.ownership) ? ((bucket.settings.acl ?? []) as readonly Grant[]) : [];
  if (!isGranted(grants, caller?.accessKeyId, exactAction)) throw new S3Error('AccessDenied');
}

/** Authorizes creating a bucket. Only a capability can allow it, because the bucket has no owner or policy yet. */
export function authorizeCreation(request: Request, cluster: string, bucket: string): void {
  if (!hasCapability(request, cluster, 's3:CreateBucket', bucket)) throw new S3Error('AccessDenied');
}

/** A request with `?versionId=…` needs a different action, such as `s3:GetObjectVersionTagging`. */
const versionedAction = (action: string): string => action.replace(/^(s3:(?:Get|Put|Delete)Object)(|Tagging|Attributes)$/, '$1Version$2');

function hasCapability({ caller, query }: Request, cluster: string, action: string, bucket: string, key?: string): boolean {
  if (!caller) return false;
  const operation = operationOf(action);
  const name = `oss://${cluster}/${bucket}`;
  const isListing = key === undefined && operation === 'read';
  const resource = isListing ? `${name}/${query.get('prefix') ?? ''}` : key === undefined ? name : `${name}/${key}`;
  const covers = isListing ? coversListing : coversKey;
  return caller.capabilities.some((capability) => capability.operations.includes(operation) && covers(capability.resource, resource));
}

function decideByPolicy(request: Request, action: string, bucket: Bucket, key?: string): 'allow' | 'deny' | undefined {
  const policy = bucketPolicy(bucket);
  if (!policy) return undefined;
  const conditionValues = conditionValuesOf(request, Date.now());
  return evaluatePolicy(policy, { caller: request.caller?.accessKeyId, action, resource: resourceOf(bucket, key), conditionValues });
}

const resourceOf = ({ name }: Bucket, key?: string): string => (key === undefined ? name : `${name}/${key}`);

function refusal(caller: KeyHolder | undefined, action: string, resource: string): S3Error {
  if (!caller) return new S3Error('AccessDenied');
  return new S3Error(
    'AccessDenied',
    `User: ${caller.accessKeyId} is not authorized to perform: ${action} on resource: "arn:aws:s3:::${resource}" ` +
      'with an explicit deny in a resource-based policy',
  );
}

const POLICIES_MAX = 1000;
const policyCache = new Map<string, Policy>();

/** The parsed policy of a bucket. Cached, because every request needs it. */
function bucketPolicy({ settings }: Bucket): Policy | undefined {
  const text = settings.policy as string | undefined;
  if (text === undefined) return undefined;
  const known = policyCache.get(text);
  if (known) return known;
  if (policyCache.size >= POLICIES_MAX) policyCache.clear();
  const policy = parsePolicy(text);
  policyCache.set(text, policy);
  return policy;
}

/** The values of policy condition keys for a request. Keys are in lowercase. */
function conditionValuesOf(
  { message, headers, query, caller }: Incoming & { readonly caller?: KeyHolder },
  nowMs: number,
): ConditionValues {
  const socket = message.socket as TLSSocket;
  return (key) => {
    switch (key) {
      case 'aws:sourceip':
        return socket.remoteAddress && withoutMapping(socket.remoteAddress);
      case 'aws:currenttime':
        return new Date(nowMs).toISOString();
      case 'aws:epochtime':
        return String(Math.floor(nowMs / 1000));
      case 'aws:securetransport':
        return String(socket.encrypted === true);
      case 'aws:useragent':
        return headers['user-agent'];
      case 'aws:referer':
        return headers.referer;
      case 'aws:userid':
        return caller?.accessKeyId;
      case 's3:x-amz-acl':
        return headers['x-amz-acl'] as string | undefined;
      case 's3:versionid':
        return query.get('versionId');
      default:
        return query.get(key.replace('s3:', ''));
    }
  };
}
