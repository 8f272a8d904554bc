import { hkdfSync } from 'node:crypto';
import type { ClusterKey } from '../../access-keys/client.ts';
import { seal, unseal } from '../../base/seal.ts';
import { credentialsSchema, OssWorkError } from '../work-contract.ts';
import type { Credentials, WorkContext } from './context.ts';

const PURPOSE = 'import credentials';

/** Derives a separate key, because the secrets of the cluster's own access keys come from the cluster key too. */
const keyFor = (clusterKey: Uint8Array): Buffer => Buffer.from(hkdfSync('sha256', clusterKey, '', PURPOSE, 32));

async function open(clusterKey: Uint8Array, sealed: string): Promise<Credentials> {
  const text = unseal(keyFor(clusterKey), PURPOSE, sealed);
  if (text === undefined)
    throw new OssWorkError(
      'WorkFailed',
      'this cluster did not encrypt "credentials", or has replaced its key since; use feitian oss import',
    );
  return credentialsSchema.parse(JSON.parse(text));
}

/** Encrypts the access keys of other S3 services with the cluster's key, so that they can be part of an import workflow's input. */
export const credentialsFor = (clusterKey: ClusterKey): Pick<WorkContext, 'openCredentials' | 'sealCredentials'> => ({
  sealCredentials: (credentials) => seal(keyFor(clusterKey()), PURPOSE, JSON.stringify(credentials)),
  openCredentials: (sealed) => open(clusterKey(), sealed),
});
