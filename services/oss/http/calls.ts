import { invalidArgument } from '../core/s3-error.ts';
import { S3Error } from '../error.ts';
import { abortUpload } from '../ops/abort-upload.ts';
import { createBucket, deleteBucket, getBucketLocation, headBucket } from '../ops/bucket.ts';
import { getBucketAcl, putBucketAcl } from '../ops/bucket-acl.ts';
import { deleteBucketCors, getBucketCors, putBucketCors } from '../ops/bucket-cors.ts';
import { deleteBucketLifecycle, getBucketLifecycle, putBucketLifecycle } from '../ops/bucket-lifecycle.ts';
import { deleteBucketPolicy, getBucketPolicy, getBucketPolicyStatus, putBucketPolicy } from '../ops/bucket-policy.ts';
import { deleteBucketTagging, getBucketTagging, putBucketTagging } from '../ops/bucket-tagging.ts';
import { getBucketVersioning, putBucketVersioning } from '../ops/bucket-versioning.ts';
import { deleteBucketWebsite, getBucketWebsite, putBucketWebsite } from '../ops/bucket-website.ts';
import { completeUpload } from '../ops/complete-upload.ts';
import { copyObject } from '../ops/copy-object.ts';
import { copyPart } from '../ops/copy-part.ts';
import { deleteObject } from '../ops/delete-object.ts';
import { deleteObjects } from '../ops/delete-objects.ts';
import { getObject, headObject } from '../ops/get-object.ts';
import { getObjectAttributes } from '../ops/get-object-attributes.ts';
import { listBuckets } from '../ops/list-buckets.ts';
import { listObjectVersions } from '../ops/list-object-versions.ts';
import { listObjects, listObjectsV2 } from '../ops/list-objects.ts';
import { listParts } from '../ops/list-parts.ts';
import { listUploads } from '../ops/list-uploads.ts';
import { notImplemented } from '../ops/not-implemented.ts';
import { getObjectLegalHold, putObjectLegalHold } from '../ops/object-legal-hold.ts';
import { getObjectLock, putObjectLock } from '../ops/object-lock.ts';
import { getObjectRetention, putObjectRetention } from '../ops/object-retention.ts';
import { deleteObjectTagging, getObjectTagging, putObjectTagging } from '../ops/object-tagging.ts';
import type { BucketCall, ObjectCall, Operation, ServiceCall } from '../ops/operation.ts';
import { deleteOwnershipControls, getOwnershipControls, putOwnershipControls } from '../ops/ownership-controls.ts';
import { postObject } from '../ops/post-object.ts';
import { putObject } from '../ops/put-object.ts';
import { putPart } from '../ops/put-part.ts';
import { startUpload } from '../ops/start-upload.ts';
import type { Incoming } from './request.ts';

/** An S3 operation, with its kind of target (`of`) and the policy action that its caller needs. Without an action, it checks each object itself. */
export type Call =
  | { readonly of: 'service'; readonly action: string; readonly run: Operation<ServiceCall> }
  | { readonly of: 'bucket'; readonly action: string | undefined; readonly run: Operation<BucketCall> }
  | { readonly of: 'object'; readonly action: string; readonly run: Operation<ObjectCall> };

type Method = 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';

/**
 * Operations by subresource (a query parameter), then by HTTP method. The empty name is for requests without a subresource. A subresource with an
 * unsupported method is refused instead of falling back; otherwise `DELETE /bucket?cors` could remove the bucket.
 */
type Calls = ReadonlyMap<string, Partial<Record<Method, Call>>>;

const service = (action: string, run: Operation<ServiceCall>): Call => ({ of: 'service', action: `s3:${action}`, run });
const bucket = (action: string, run: Operation<BucketCall>): Call => ({ of: 'bucket', action: `s3:${action}`, run });
const object = (action: string, run: Operation<ObjectCall>): Call => ({ of: 'object', action: `s3:${action}`, run });

/** A service-level call, so that clients get NotImplemented before any error about the bucket. */
const NOT_IMPLEMENTED = service('*', notImplemented);
const UNSUPPORTED = { GET: NOT_IMPLEMENTED, PUT: NOT_IMPLEMENTED, POST: NOT_IMPLEMENTED, DELETE: NOT_IMPLEMENTED };

const callsOf = (calls: Record<string, Partial<Record<Method, Call>>>): Calls => new Map(Object.entries(calls));

const SERVICE_CALLS = callsOf({ '': { GET: service('ListAllMyBuckets', listBuckets) } });

const BUCKET_CALLS = callsOf({
  '': {
    GET: bucket('ListBucket', listObjects),
    HEAD: bucket('ListBucket', headBucket),
    PUT: service('CreateBucket', createBucket),
    // A browser form upload; the form names the key.
    POST: object('PutObject', postObject),
    DELETE: bucket('DeleteBucket', deleteBucket),
  },
  'list-type': { GET: bucket('ListBucket', listObjectsV2) },
  versions: { GET: bucket('ListBucketVersions', listObjectVersions) },
  uploads: { GET: bucket('ListBucketMultipartUploads', listUploads) },
  delete: { POST: { of: 'bucket', action: undefined, run: deleteObjects } },
  location: { GET: bucket('GetBucketLocation', getBucketLocation) },
  versioning: { GET: bucket('GetBucketVersioning', getBucketVersioning), PUT: bucket('PutBucketVersioning', putBucketVersioning) },
  tagging: {
    GET: bucket('GetBucketTagging', getBucketTagging),
    PUT: bucket('PutBucketTagging', putBucketTagging),
    DELETE: bucket('PutBucketTagging', deleteBucketTagging),
  },
  ownershipControls: {
    GET: bucket('GetBucketOwnershipControls', getOwnershipControls),
    PUT: bucket('PutBucketOwnershipControls', putOwnershipControls),
    DELETE: bucket('PutBucketOwnershipControls', deleteOwnershipControls),
  },
  'object-lock': {
    GET: bucket('GetBucketObjectLockConfiguration', getObjectLock),
    PUT: bucket('PutBucketObjectLockConfiguration', putObjectLock),
  },
  website: {
    GET: bucket('GetBucketWebsite', getBucketWebsite),
    PUT: bucket('PutBucketWebsite', putBucketWebsite),
    DELETE: bucket('DeleteBucketWebsite', deleteBucketWebsite),
  },
  accelerate: UNSUPPORTED,
  acl: { GET: bucket('GetBucketAcl', getBucketAcl), PUT: bucket('PutBucketAcl', putBucketAcl) },
  cors: {
    GET: bucket('GetBucketCORS', getBucketCors),
    PUT: bucket('PutBucketCORS', putBucketCors),
    DELETE: bucket('PutBucketCORS', deleteBucketCors),
  },
  policy: {
    GET: bucket('GetBucketPolicy', getBucketPolicy),
    PUT: bucket('PutBucketPolicy', putBucketPolicy),
    DELETE: bucket('DeleteBucketPolicy', deleteBucketPolicy),
  },
  policyStatus: { GET: bucket('GetBucketPolicyStatus', getBucketPolicyStatus) },
  lifecycle: {
    GET: bucket('GetLifecycleConfiguration', getBucketLifecycle),
    PUT: bucket('PutLifecycleConfiguration', putBucketLifecycle),
    DELETE: bucket('PutLifecycleConfiguration', deleteBucketLifecycle),
  },
  analytics: UNSUPPORTED,
  encryption: UNSUPPORTED,
  'intelligent-tiering': UNSUPPORTED,
  inventory: UNSUPPORTED,
  logging: UNSUPPORTED,
  metrics: UNSUPPORTED,
  notification: UNSUPPORTED,
  publicAccessBlock: UNSUPPORTED,
  replication: UNSUPPORTED,
  requestPayment: UNSUPPORTED,
});

const OBJECT_CALLS = callsOf({
  '': {
    GET: object('GetObject', getObject),
    HEAD: object('GetObject', headObject),
    PUT: object('PutObject', putObject),
    DELETE: object('DeleteObject', deleteObject),
  },
  uploads: { POST: object('PutObject', startUpload) },
  uploadId: {
    GET: object('ListMultipartUploadParts', listParts),
    PUT: object('PutObject', putPart),
    POST: object('PutObject', completeUpload),
    DELETE: object('AbortMultipartUpload', abortUpload),
  },
  attributes: { GET: object('GetObjectAttributes', getObjectAttributes) },
  tagging: {
    GET: object('GetObjectTagging', getObjectTagging),
    PUT: object('PutObjectTagging', putObjectTagging),
    DELETE: object('DeleteObjectTagging', deleteObjectTagging),
  },
  retention: { GET: object('GetObjectRetention', getObjectRetention), PUT: object('PutObjectRetention', putObjectRetention) },
  'legal-hold': { GET: object('GetObjectLegalHold', getObjectLegalHold), PUT: object('PutObjectLegalHold', putObjectLegalHold) },
  acl: UNSUPPORTED,
  renameObject: UNSUPPORTED,
  restore: UNSUPPORTED,
  select: UNSUPPORTED,
  torrent: UNSUPPORTED,
});

const COPY_OBJECT = object('PutObject', copyObject);
const COPY_PART = object('PutObject', copyPart);

export function findCall(incoming: Incoming): Call {
  const { method, query, key } = incoming;
  const table = key !== undefined ? OBJECT_CALLS : incoming.bucket !== undefined ? BUCKET_CALLS : SERVICE_CALLS;
  const call = select(table, query)[method as Method];
  const source = incoming.headers['x-amz-copy-source'];
  if (source !== undefined) {
    if (call?.run === putObject) return COPY_OBJECT;
    if (call?.run === putPart) return COPY_PART;
    throw invalidArgument('You can only specify a copy source header for copy requests.', 'x-amz-copy-source', String(source));
  }
  if (key !== undefined && query.size > 0) checkQuery(incoming);
  if (call) return call;
  throw new S3Error('MethodNotAllowed', undefined, { Method: method, ResourceType: 'SERVICE' });
}

function select(table: Calls, query: ReadonlyMap<string, string>): Partial<Record<Method, Call>> {
  if (query.size > 0) {
    for (const name of query.keys()) {
      const calls = table.get(name);
      if (calls) return calls;
    }
  }
  return table.get('')!;
}

/** Rejects queries that would otherwise select a different operation than the client means. */
function checkQuery({ method, query }: Incoming): void {
  if (method === 'GET' && query.has('uploads')) {
    throw new S3Error('InvalidRequest', 'Key is not expected for the GET method ?uploads subresource');
  }
  if (method === 'GET' && query.has('versions')) {
    throw new S3Error('InvalidRequest', 'There is no such thing as the ?versions sub-resource for a key');
  }
  if (method !== 'PUT' || query.has('partNumber') === query.has('uploadId')) return;
  if (query.has('partNumber')) {
    throw invalidArgument('This operation does not accept partNumber without uploadId', 'partNumber', 'partNumber');
  }
  throw new S3Error('MethodNotAllowed', undefined, { Method: method, ResourceType: 'UPLOAD' }, { allow: 'DELETE, POST, GET' });
}
