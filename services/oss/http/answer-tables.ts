/** Serves ODPS tables read-only to other SQL engines on the S3 port: an Iceberg REST catalogue, and a virtual bucket with the tables' files. */
import type { Queryable } from '../../base/database.ts';
import type { IcebergHandler } from '../../odps/client.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { S3Error } from '../error.ts';
import { getObject, headObject, type ReadCall } from '../ops/get-object.ts';
import type { S3Response } from '../ops/operation.ts';
import { readText } from '../ops/read-document.ts';
import type { Bucket, ObjectVersion } from '../store-contract.ts';
import type { RequestContext } from './answer-request.ts';
import { authenticateObserved } from './authenticate.ts';
import { findCall } from './calls.ts';
import { bodyOf } from './payload.ts';
import type { Incoming, RequestObserver } from './request.ts';
import { schemeOf } from './scheme.ts';

/** The Iceberg handler, and the stores that hold the tables: Postgres (metadata) and Pangu (files). */
export interface Tables {
  readonly iceberg: IcebergHandler;
  readonly db: Queryable;
  readonly pangu: PanguClient;
}
type Context = Pick<RequestContext, 'findKey' | 'region' | 'cluster'> & Tables;

const FORM_BYTES_MAX = 64 * 1024;
const BUCKET: Omit<Bucket, 'name'> = { createdAtMs: 0, owner: '', versioning: 'off', bytesMax: null, objectsMax: null, settings: {} };

export function answerTables(context: Context, incoming: Incoming, observer: RequestObserver): Promise<S3Response> {
  const isForCatalogue = incoming.key?.startsWith('v1/') ?? false;
  observer.onCall(isForCatalogue ? 'iceberg:Catalogue' : 's3:GetObject');
  return isForCatalogue ? serveCatalogue(context, incoming, observer) : readObject(context, incoming, observer);
}

async function serveCatalogue(context: Context, incoming: Incoming, { audit }: RequestObserver): Promise<S3Response> {
  const { method, headers, rawPath, query } = incoming;
  // A reverse proxy may terminate TLS.
  const scheme = headers['x-forwarded-proto'] === 'https' ? 'https' : schemeOf(incoming);
  const { status, body } = await context.iceberg.answerCatalogue(context, {
    method,
    path: rawPath.slice(rawPath.indexOf('v1/')),
    query,
    authorization: headers.authorization,
    s3: { endpoint: `${scheme}://${headers.host}`, region: context.region },
    record: (accessKeyId, access) => audit.recordCatalogue(accessKeyId, access),
    body: async () => readText(await bodyOf(incoming), FORM_BYTES_MAX),
  });
  if (!body) return { status };
  // `no-store`, because some responses contain credentials.
  return { status, headers: { 'content-type': 'application/json', 'cache-control': 'no-store' }, body: JSON.stringify(body) };
}

async function readObject(context: Context, incoming: Incoming, observer: RequestObserver): Promise<S3Response> {
  const { run, action = 's3:DeleteObject' } = findCall(incoming);
  const request = await authenticateObserved(incoming, { ...context, nowMs: Date.now() }, observer);
  const { caller, key } = request;
  const refusal = (message: string): unknown => observer.audit.refused(action, incoming.bucket, key, new S3Error('AccessDenied', message));
  if (key === undefined || (run !== getObject && run !== headObject))
    throw refusal('The files of tables can only be read, by the names that the catalogue gives: change tables with SQL');
  const object = caller && (await context.iceberg.openObject(context, caller, key));
  if (!object) throw refusal('There is no such file of a table, or this access key may not read the table');
  observer.audit.allowed(action, incoming.bucket);
  const version: ObjectVersion = {
    key,
    versionId: 'null',
    isLatest: true,
    isDeleteMarker: false,
    // Table files are immutable, so the key can serve as ETag.
    etag: key,
    modifiedAtMs: object.modifiedAtMs,
    content: { size: object.size, extents: [] },
    details: {},
  };
  const store: ReadCall['store'] = {
    find: async () => version,
    readBytes: async (_, start = 0, end = object.size) => object.read(start, end),
  };
  return (run === getObject ? getObject : headObject)({ request, bucket: { ...BUCKET, name: context.iceberg.bucket }, key, store });
}
