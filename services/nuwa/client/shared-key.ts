import { randomBytes } from 'node:crypto';
import { hasCode, ignoreCodes } from '../../base/errors.ts';
import type { NuwaClient } from '../contract.ts';

const KEY_BYTES = 32;

/** Reads a secret key that processes share through the node at `path`, as base64url; undefined if there is none. */
export async function readSharedKey(nuwa: Pick<NuwaClient, 'get'>, path: string): Promise<string | undefined> {
  return nuwa.get(path).then(({ value }) => Buffer.from(value).toString('utf8'), ignoreCodes('NoNode'));
}

/** Returns the shared key at `path`, generating it on first use. */
export async function ensureSharedKey(nuwa: Pick<NuwaClient, 'get' | 'create'>, path: string): Promise<Buffer> {
  const found = await readSharedKey(nuwa, path);
  if (found !== undefined) return Buffer.from(found, 'base64url');
  const key = randomBytes(KEY_BYTES);
  try {
    await nuwa.create(path, Buffer.from(key.toString('base64url')), { parents: true });
    return key;
  } catch (error) {
    // Another process created the key first.
    if (hasCode(error, 'NodeExists')) return ensureSharedKey(nuwa, path);
    throw error;
  }
}

/** Replaces the shared key at `path` with a new one, and returns that. */
export async function replaceSharedKey(nuwa: Pick<NuwaClient, 'get' | 'create' | 'set'>, path: string): Promise<Buffer> {
  await ensureSharedKey(nuwa, path);
  const key = randomBytes(KEY_BYTES);
  await nuwa.set(path, Buffer.from(key.toString('base64url')));
  return key;
}
