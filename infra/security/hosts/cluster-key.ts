/** The cluster key identifies the control hosts. Unlike the authority's roots it never changes, so it is still known after months without contact. */
import { createHash, hkdfSync, randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { readKeyFile } from '../../../services/zhongkui/keys/identity-file.ts';
import { formatPrivateKey, type KeyPair } from '../../../services/zhongkui/keys/key-pair.ts';
import type { ClusterLayout } from '../../directory/layout.ts';

export const clusterKeyFile = ({ keys }: ClusterLayout): string => join(keys, 'control', 'cluster-key.pem');

export const readClusterKey = async (layout: ClusterLayout): Promise<KeyPair> => (await readKeyFile(clusterKeyFile(layout))).keyPair;

/** Encrypts the shared files in Nuwa. */
export const sealingKeyOf = (clusterKey: KeyPair): Buffer =>
  Buffer.from(hkdfSync('sha256', formatPrivateKey(clusterKey), '', 'feitian/shared-keys/1', 32));

export const newSecret = (): string => randomBytes(18).toString('base64url');

export const digestOf = (data: string | Uint8Array): string => createHash('sha256').update(data).digest('hex');
