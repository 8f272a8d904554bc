/** Binds a bucket and a table. AWS clients read one access key from the environment, so both share a key, which can use nothing else. */

import { checkKey, createKey, ensureClusterKey } from '../../access-keys/client.ts';
import type { KeyPair } from '../../access-keys/contract.ts';
import { inTransaction } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import { NOBODY } from '../../kuafu/guard-contract.ts';
import { OSS_SERVICE, ossService } from '../../oss/contract.ts';
import { OTS_SERVICE, otsService } from '../../ots/contract.ts';
import type { SecretsContext } from '../context.ts';
import {
  BUCKET_VARIABLE,
  bindingPermissions,
  type Endpoints,
  type GrantedBinding,
  type Permission,
  SecretsError,
  TABLE_VARIABLE,
} from '../contract.ts';
import { bindingReference } from '../core/owners.ts';

const KEY_ID_VARIABLE = 'AWS_ACCESS_KEY_ID';
const SECRET_KEY_VARIABLE = 'AWS_SECRET_ACCESS_KEY';

type Variables = Record<string, string>;

export interface AccessKeyRequest extends Omit<GrantedBinding, 'database'> {
  owner: string;
  endpoints: Endpoints;
  user: string;
}

/** The variables of the binding, secrets in plain text. The caller has checked the permissions. Errors: UnknownResource, CannotBind. */
export async function bindAccessKey(context: SecretsContext, request: AccessKeyRequest): Promise<{ secrets: Variables; env: Variables }> {
  const { bucket, table, endpoints } = request;
  try {
    // This comes first, because a role without the rights for bindings would see no buckets.
    const clusterKey = await ensureClusterKey(context.nuwa);
    const env = {
      ...(table === undefined ? {} : await tableVariables(context, table, endpoints)),
      // The bucket's region wins, because OTS accepts any.
      ...(bucket === undefined ? {} : await bucketVariables(context, bucket, endpoints)),
    };
    const { accessKeyId, secretAccessKey } = await ensureKey(context, request, clusterKey);
    return { secrets: { [KEY_ID_VARIABLE]: accessKeyId, [SECRET_KEY_VARIABLE]: secretAccessKey }, env };
  } catch (cause) {
    if (!hasCode(cause, 'PermissionDenied', 'AccessDeniedException')) throw cause;
    const message = 'the key of dayu-master is from an older version; run "feitian key roles" again, and copy the files';
    throw new SecretsError('CannotBind', message, { cause });
  }
}

const regionVariables = (region: string): Variables => ({ AWS_REGION: region, AWS_DEFAULT_REGION: region });

async function bucketVariables({ kuafu, cluster }: SecretsContext, bucket: string, { oss }: Endpoints): Promise<Variables> {
  if (!oss) throw new SecretsError('CannotBind', `the bucket ${bucket} needs the role oss, and none runs at a fixed port`);
  const { buckets } = await kuafu.service(ossService, `nuwa://${cluster}/${OSS_SERVICE}/`).buckets({});
  if (!buckets.some(({ name }) => name === bucket))
    throw new SecretsError('UnknownResource', `there is no bucket ${bucket}; make it with: feitian oss mb ${bucket}`);
  return { [BUCKET_VARIABLE]: bucket, AWS_ENDPOINT_URL_S3: oss.endpoint, ...regionVariables(oss.region) };
}

async function tableVariables({ kuafu, cluster }: SecretsContext, table: string, { ots }: Endpoints): Promise<Variables> {
  if (!ots) throw new SecretsError('CannotBind', `the table ${table} needs the role ots, and none runs at a fixed port`);
  try {
    const request = JSON.stringify({ TableName: table });
    await kuafu.service(otsService, `nuwa://${cluster}/${OTS_SERVICE}/`).call({ action: 'DescribeTable', request });
  } catch (error) {
    if (hasCode(error, 'ResourceNotFoundException'))
      throw new SecretsError('UnknownResource', `there is no table ${table}; see: feitian ots ls`);
    throw error;
  }
  return { [TABLE_VARIABLE]: table, AWS_ENDPOINT_URL_DYNAMODB: ots.endpoint, ...regionVariables(ots.region) };
}

/** Reuses the owner's key for these resources, unless it was revoked. A new key is created and stored in one transaction. */
function ensureKey({ cluster, db, store, log }: SecretsContext, request: AccessKeyRequest, clusterKey: Buffer): Promise<KeyPair> {
  const { owner, bucket, table, isReadOnly, user } = request;
  const idName = bindingReference({ bucket, table, isReadOnly }, KEY_ID_VARIABLE);
  const secretName = bindingReference({ bucket, table, isReadOnly }, SECRET_KEY_VARIABLE);
  return inTransaction(db, async (tx) => {
    const keys = { cluster, db: tx, clusterKey: () => clusterKey, log };
    await store.lock(tx, owner);
    const values = await store.read(tx, owner, [idName, secretName]);
    const stored = { accessKeyId: values.get(idName) ?? '', secretAccessKey: values.get(secretName) ?? '' };
    if ((await checkKey(keys, stored)).works) return stored;
    const resources = new Set(bindingPermissions({ bucket, table }, cluster).map(({ resource }) => resource));
    const operations: Permission['operation'][] = isReadOnly ? ['read'] : ['read', 'write'];
    const capabilities = [...resources].map((resource) => ({ resource, operations }));
    const name = `bind-${owner.replace(/[^\w.-]/g, '-')}`.slice(0, 64);
    const created = await createKey(keys, { name, capabilities }, NOBODY);
    await store.write(tx, { owner, name: idName }, created.accessKeyId, user);
    await store.write(tx, { owner, name: secretName }, created.secretAccessKey, user);
    return created;
  });
}
