/**
 * The read-only part of Iceberg's REST catalogue protocol (https://iceberg.apache.org/rest-catalog-spec), through which engines such as Spark read
 * ODPS's tables. Namespaces are schemas, and a table's `states` are its versions.
 */

import type { FindKey } from '../../access-keys/client.ts';
import { type Access, LOGIN } from '../../audit/contract.ts';
import type { Queryable } from '../../base/database.ts';
import { tryOr } from '../../base/errors.ts';
import { catalogueName, DEFAULT_NAMESPACE, DEFAULT_SCHEMA, splitTableName } from '../core/table-name.ts';
import { mayUseTable } from '../engine/check-rights.ts';
import { listTables } from '../store/list-tables.ts';
import { readHistory } from '../store/read-history.ts';
import { listSchemas } from '../store/schema-store.ts';
import { tableResource } from '../table-resources.ts';
import { IcebergError } from './iceberg-error.ts';
import { metadataLocation } from './locations.ts';
import { fitsIceberg } from './schema.ts';
import { tableMetadata } from './table-metadata.ts';
import { issueToken, readToken, type SignedIn } from './tokens.ts';

export interface CatalogueContext {
  readonly db: Queryable;
  readonly findKey: FindKey;
  readonly cluster: string;
}

export interface CatalogueRequest {
  readonly method: string;
  /** Relative to the catalogue's URL and still percent-encoded, such as `v1/config`. */
  readonly path: string;
  readonly query: ReadonlyMap<string, string>;
  readonly authorization: string | undefined;
  /** The S3 endpoint from which the client reads files. */
  readonly s3: { readonly endpoint: string; readonly region: string };
  body(): Promise<string>;
  /** Writes to the audit log. */
  record(accessKeyId: string | undefined, access: Access): void;
}

export interface CatalogueAnswer {
  readonly status: number;
  readonly body?: object;
}

const ENDPOINTS = ['namespaces', 'namespaces/{namespace}', 'namespaces/{namespace}/tables', 'namespaces/{namespace}/tables/{table}'].map(
  (path) => `GET /v1/{prefix}/${path}`,
);

export async function answerCatalogue(context: CatalogueContext, request: CatalogueRequest): Promise<CatalogueAnswer> {
  const { method, path, authorization, record } = request;
  const isForToken = path === 'v1/oauth/tokens' && method === 'POST';
  try {
    const body = isForToken
      ? await issueToken(await request.body(), authorization, context.findKey, Date.now(), (id) => record(id, { action: LOGIN }))
      : await answer(context, request);
    return method === 'HEAD' ? { status: 204 } : { status: 200, body };
  } catch (error) {
    if (!(error instanceof IcebergError)) throw error;
    if (error.type === 'NotAuthorizedException') record(error.accessKeyId, { action: LOGIN, refusal: error.type });
    return { status: error.status, ...(method === 'HEAD' ? {} : { body: isForToken ? error.forToken : error.forCatalogue }) };
  }
}

async function answer(context: CatalogueContext, { method, path, query, authorization, s3, record }: CatalogueRequest): Promise<object> {
  const [version, part, namespace, kind, table, ...rest] = path.split('/').map(decoded);
  const user = await readToken(authorization, context.findKey);
  if (method !== 'GET' && method !== 'HEAD') {
    record(user.holder.accessKeyId, { action: 'change', resource: path, refusal: 'ForbiddenException' });
    throw new IcebergError('ForbiddenException', 'other engines can only read these tables: change them with SQL in Feitian');
  }
  // Token exchange is off, or Iceberg's own client would try to swap an old token for a new one without sending the access key.
  if (part === 'config') return { defaults: {}, overrides: { 'token-exchange-enabled': 'false' }, endpoints: ENDPOINTS };
  if (version !== 'v1' || part !== 'namespaces' || (kind !== undefined && kind !== 'tables') || rest.length > 0)
    throw new IcebergError('BadRequestException', `the catalogue has no ${path}`);
  if (table === undefined) record(user.holder.accessKeyId, { action: 'list' });
  const namespaces = (await listSchemas(context.db)).map(({ name }) => namespaceOf(name));
  if (namespace === undefined) return { namespaces: query.get('parent') ? [] : namespaces.map((name) => [name]) };
  // Spark reads `default.sales.history` as the history of `sales` only if its probe for a table of that name gets NoSuchTable.
  if (!namespaces.includes(namespace))
    throw new IcebergError(table ? 'NoSuchTableException' : 'NoSuchNamespaceException', `there is no namespace ${namespace}`);
  if (kind === undefined) return { namespace: [namespace], properties: {} };
  if (table === undefined) return listInNamespace(context, user, namespace);
  return loadTable(context, user, {
    table: catalogueName(`${namespace}.${table}`),
    isPresentOnly: query.get('snapshots') === 'refs',
    s3,
    record,
  });
}

const namespaceOf = (schema: string): string => (schema === DEFAULT_SCHEMA ? DEFAULT_NAMESPACE : schema);

async function listInNamespace({ db, cluster }: CatalogueContext, { holder }: SignedIn, namespace: string): Promise<object> {
  const tables = (await listTables(db)).filter(
    ({ name, isView, columns }) => !isView && mayUseTable(holder, 'read', name, cluster) && fitsIceberg(columns),
  );
  const inNamespace = tables.map(({ name }) => splitTableName(name)).filter(({ schema }) => namespaceOf(schema) === namespace);
  return { identifiers: inNamespace.map(({ table }) => ({ namespace: [namespace], name: table })) };
}

async function loadTable(
  { db, cluster }: CatalogueContext,
  { holder, key }: SignedIn,
  { table, isPresentOnly, s3, record }: Pick<CatalogueRequest, 's3' | 'record'> & { table: string; isPresentOnly: boolean },
): Promise<object> {
  const history = await readHistory(db, { name: table.toLowerCase() });
  const mayRead = history && mayUseTable(holder, 'read', history.name, cluster);
  // Users read their own records, so those must not reveal whether the table exists either.
  const resource = tryOr(() => tableResource(table.toLowerCase(), cluster), table);
  record(holder.accessKeyId, { action: 'load table', resource, refusal: mayRead ? undefined : 'NoSuchTableException' });
  if (!mayRead) throw new IcebergError('NoSuchTableException', `there is no table ${table} that this access key may read`);
  return {
    'metadata-location': metadataLocation(history, 'table'),
    metadata: tableMetadata(isPresentOnly ? { ...history, states: history.states.slice(-1) } : history),
    config: {
      // Without the slash, ClickHouse joins the endpoint and a table's location wrongly.
      's3.endpoint': `${s3.endpoint}/`,
      's3.region': s3.region,
      'client.region': s3.region,
      's3.path-style-access': 'true',
      's3.access-key-id': key.accessKeyId,
      's3.secret-access-key': key.secretAccessKey,
    },
  };
}

function decoded(text: string): string {
  const name = decodeURIComponent(text);
  // Postgres rejects strings with NUL.
  if (name.includes('\0')) throw new IcebergError('BadRequestException', `${text} is no name`);
  return name;
}
