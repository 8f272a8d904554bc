import type { IncomingMessage } from 'node:http';
import type { FindKey } from '../../access-keys/client.ts';
import { succeedsSync } from '../../base/errors.ts';
import { checkAnonymousCall } from '../core/anonymous-calls.ts';
import type { Website } from '../core/website.ts';
import { S3Error } from '../error.ts';
import type { S3Response, ServiceCall } from '../ops/operation.ts';
import type { Bucket, ObjectStore } from '../store-contract.ts';
import { answerPreflight, corsResponseHeaders } from './answer-cors.ts';
import { answerTables, type Tables } from './answer-tables.ts';
import { answerWebsite, errorPage } from './answer-website.ts';
import { authenticateObserved } from './authenticate.ts';
import { authorize, authorizeCreation } from './authorize.ts';
import { type Call, findCall } from './calls.ts';
import { NO_QUERY, parseIncoming } from './incoming.ts';
import { bodyOf } from './payload.ts';
import type { Incoming, RequestObserver, S3Request } from './request.ts';
import type { RequestAudit } from './request-audit.ts';

export interface RequestContext {
  readonly store: ObjectStore;
  readonly findKey: FindKey;
  /** Domains for virtual-hosted addressing: `bucket.<domain>`. */
  readonly domains: readonly string[];
  readonly region: string;
  readonly cluster: string;
  /** Access to the ODPS tables, which are served to other engines through Iceberg. @default none */
  readonly tables?: Tables;
}

/**
 * Authenticates, authorizes and runs one S3 request. Client errors reject with an S3Error. A `call` is the
 * S3 operation that the request names; its `of` says whether it works on the service, a bucket or an object.
 */
export async function answerRequest(
  context: RequestContext,
  message: IncomingMessage,
  id: string,
  observer: RequestObserver,
): Promise<S3Response> {
  const incoming = parseIncoming(message, id, context.domains);
  if (incoming.method === 'OPTIONS') return { headers: answerPreflight(incoming, await findBucket(context.store, incoming.bucket)) };
  if (incoming.isForWebsite) return serveWebsite(context, incoming, observer);
  const { tables } = context;
  if (tables && incoming.bucket === tables.iceberg.bucket) return answerTables({ ...context, ...tables }, incoming, observer);
  const call = findCall(incoming);
  const { action = 's3:DeleteObject' } = call;
  const { audit } = observer;
  observer.onCall(action);

  const request = await authenticateObserved(incoming, { findKey: context.findKey, region: context.region, nowMs: Date.now() }, observer);
  try {
    if (!request.caller) checkAnonymousCall({ ...incoming, isCopy: incoming.headers['x-amz-copy-source'] !== undefined });
  } catch (error) {
    throw audit.refused(action, incoming.bucket, incoming.key, error);
  }
  if (call.of === 'service' && request.caller) {
    if (call.action === 's3:CreateBucket')
      audit.check(action, incoming.bucket, undefined, () => authorizeCreation(request, context.cluster, incoming.bucket!));
    else audit.allowed(action, incoming.bucket);
    // Not audited further: ListBuckets checks rights only to filter its list.
    return call.run(callContextOf(context, request));
  }
  const callContext = callContextOf(context, request, audit);
  const bucket = request.caller ? await context.store.bucket(incoming.bucket!) : await findBucket(context.store, incoming.bucket);
  if (!bucket) throw audit.refused(action, incoming.bucket, incoming.key, new S3Error('AccessDenied'));
  if (call.of === 'service') {
    callContext.allow(call.action, bucket, incoming.key);
    return call.run(callContext);
  }
  return withCors(request, bucket, () => runOn(call, { ...callContext, bucket }));
}

function callContextOf({ store, region, cluster, findKey }: RequestContext, request: S3Request, audit?: RequestAudit): ServiceCall {
  const allow: ServiceCall['allow'] = (action, bucket, key) => {
    const check = (): void => authorize(request, cluster, action, bucket, key);
    return audit ? audit.check(action, bucket.name, key, check) : check();
  };
  return {
    request,
    store,
    region,
    allow,
    isPublic: (bucket, key) => {
      return succeedsSync(() => authorize({ ...request, caller: undefined }, cluster, 's3:GetObject', bucket, key));
    },
    hasKey: async (accessKeyId) => (await findKey(accessKeyId)) !== undefined,
  };
}

async function serveWebsite(context: RequestContext, incoming: Incoming, observer: RequestObserver): Promise<S3Response> {
  observer.onCall('s3:GetObject');
  const bucket = await findBucket(context.store, incoming.bucket);
  const request = { ...incoming, query: NO_QUERY, body: await bodyOf(incoming) };
  const website = bucket?.settings.website as Website | undefined;
  // The same error for a missing bucket and for one without a website, so that bucket names are not revealed.
  if (!bucket || !website) return errorPage(new S3Error('NoSuchWebsiteConfiguration'), request);
  return withCors(request, bucket, () => answerWebsite({ ...callContextOf(context, request, observer.audit), bucket }, website));
}

/** Undefined instead of NoSuchBucket, for anonymous callers, who must not learn which buckets exist. */
async function findBucket(store: ObjectStore, name: string | undefined): Promise<Bucket | undefined> {
  if (name === undefined) return undefined;
  return store.bucket(name).catch((error) => {
    if (error instanceof S3Error && error.code === 'NoSuchBucket') return undefined;
    throw error;
  });
}

async function runOn(call: Exclude<Call, { of: 'service' }>, callContext: ServiceCall & { bucket: Bucket }): Promise<S3Response> {
  const { request, bucket, allow } = callContext;
  const owner = request.headers['x-amz-expected-bucket-owner'];
  if (owner !== undefined && owner !== bucket.owner) throw new S3Error('AccessDenied');
  if (call.action !== undefined) allow(call.action, bucket, request.key);
  return call.of === 'bucket' ? call.run(callContext) : call.run({ ...callContext, key: request.key! });
}

/** Runs an operation and adds CORS headers to its response or error. */
async function withCors(request: S3Request, bucket: Bucket, run: () => Promise<S3Response>): Promise<S3Response> {
  const cors = corsResponseHeaders(request, bucket);
  try {
    const answer = await run();
    return cors ? { ...answer, headers: { ...answer.headers, ...cors } } : answer;
  } catch (error) {
    if (!(error instanceof S3Error)) throw error;
    // Anonymous callers must not learn that a deleted object existed.
    const { 'x-amz-delete-marker': _marker, 'x-amz-version-id': _version, ...plain } = error.headers;
    throw new S3Error(error.code, error.message, error.details, { ...(request.caller ? error.headers : plain), ...cors });
  }
}
