/** The environment variables with which other programs use an access key. */

import type { KeyPair } from '../../../services/access-keys/contract.ts';
import { shellWord } from '../../../services/base/shell-words.ts';
import { CONNECT_TIMEOUT_SECONDS } from '../../../services/rds/login.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';

type Variables = Record<string, string>;

/** The AWS SDK for JavaScript ignores AWS_CA_BUNDLE. */
export const awsTlsVariables = ({ temporal: { ca } }: ClusterInfo): Variables => (ca ? { AWS_CA_BUNDLE: ca, NODE_EXTRA_CA_CERTS: ca } : {});

export const postgresTlsVariables = ({ secure, temporal: { ca } }: ClusterInfo): Variables =>
  secure ? { PGSSLMODE: 'verify-full', PGSSLROOTCERT: ca ?? 'system' } : {};

export function clientVariables(cluster: ClusterInfo, { accessKeyId, secretAccessKey }: KeyPair): Variables {
  const { oss, sql, temporal, secure, hosts } = cluster;
  const [, host = '', port = ''] = /^\[?(.*?)\]?:(\d+)$/.exec(sql?.address ?? '') ?? [];
  return {
    TEMPORAL_ADDRESS: temporal.address,
    TEMPORAL_NAMESPACE: temporal.namespace,
    ...(secure && { TEMPORAL_API_KEY: `${accessKeyId}:${secretAccessKey}` }),
    ...(temporal.ca && { TEMPORAL_TLS_SERVER_CA_CERT_PATH: temporal.ca }),
    ...(oss && { AWS_ENDPOINT_URL: oss.endpoint, AWS_REGION: oss.region, AWS_DEFAULT_REGION: oss.region }),
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    ...awsTlsVariables(cluster),
    ...(sql && { PGHOST: host, PGPORT: port, PGDATABASE: 'feitian', PGUSER: accessKeyId, PGPASSWORD: secretAccessKey }),
    ...(sql && hosts && { PGHOST: hosts.join(), PGCONNECT_TIMEOUT: CONNECT_TIMEOUT_SECONDS }),
    ...postgresTlsVariables(cluster),
  };
}

export const exportLines = (variables: Variables): string[] =>
  Object.entries(variables).map(([name, value]) => `export ${name}=${shellWord(value)}`);
