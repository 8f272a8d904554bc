/**
 * Each node keeps a copy of the cluster's key for secrets that only its own user can read: services must be able to restart while everything else is down.
 */
import { mkdir, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import { readSharedKey } from '../../nuwa/client.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import { SECRET_KEY_PATH } from '../../secrets/client.ts';
import { DayuError, type Deployment } from '../contract.ts';
import { unseal } from './seal.ts';

type Nuwa = Pick<NuwaClient, 'get'>;

/**
 * The secrets of a deployment in plain text, for the environment of its processes. Errors: StartFailed; those of Nuwa and of the disk, if the node has no copy
 * of the key.
 */
export async function decryptSecrets(
  { release: { application }, configuration: { secrets } }: Deployment,
  { nuwa, keyFile }: { nuwa: Nuwa; keyFile: string },
): Promise<Record<string, string>> {
  if (!secrets) return {};
  const decrypted = new Map<string, string>();
  /** @returns the names of the secrets that this key does not decrypt. */
  const decryptWith = (key: string): string[] =>
    Object.entries(secrets).flatMap(([name, sealed]) => {
      const text = unseal(bytesOf(key), { application, name }, sealed);
      if (text === undefined) return [name];
      decrypted.set(name, text);
      return [];
    });

  const localKey = await readFile(keyFile, 'utf8').catch(() => undefined);
  if (localKey !== undefined && decryptWith(localKey).length === 0) return Object.fromEntries(decrypted);
  // The node has no copy of the key yet, or one from before Nuwa was set up from scratch.
  const key = await readSharedKey(nuwa, SECRET_KEY_PATH);
  const undecrypted = key === undefined ? Object.keys(secrets) : decryptWith(key);
  if (key === undefined || undecrypted.length > 0)
    throw new DayuError(
      'StartFailed',
      `the cluster's key cannot decrypt ${undecrypted.join(', ')}; set the values again: feitian dayu secret set ${application} ${undecrypted[0]}`,
    );
  await mkdir(dirname(keyFile), { recursive: true, mode: 0o700 });
  await replaceFile(keyFile, key);
  return Object.fromEntries(decrypted);
}

const bytesOf = (key: string): Buffer => Buffer.from(key, 'base64url');
