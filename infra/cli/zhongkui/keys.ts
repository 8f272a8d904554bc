/** Resolves the `<who>` argument of the `feitian key` commands, which may be a name, a file, a key's fingerprint or a token id. */
import { existsSync } from 'node:fs';
import { hasCode } from '../../../services/base/errors.ts';
import {
  type KeyDirectory,
  type KeyFile,
  type KeyPair,
  type PublicKey,
  parseKeyFile,
  parsePublicKey,
  readKeyFile,
  writeKeyFile,
} from '../../../services/zhongkui/client.ts';
import { UsageError } from '../../terminal/action.ts';
import { readTextInput } from '../../terminal/read-input.ts';

/** `alice` is short for `user/alice`. */
export const qualifiedName = (who: string): string => (/^(user|service)\//.test(who) ? who : `user/${who}`);

export const isPath = (who: string): boolean => /^[./~]/.test(who) || /\.(pem|pub|token)$/.test(who);

/** Returns the key file of a name, or the path itself. */
export function keyFileOf(keys: KeyDirectory, who: string): string {
  if (who === 'issuer') return keys.issuerFile;
  return isPath(who) ? who : keys.fileOf(qualifiedName(who));
}

/** Writes a new key. Replaces an existing key only if that one is revoked. @returns the fingerprint of the replaced key. Errors: KeyExists. */
export async function putNewKey({ store }: KeyDirectory, file: string, keyPair: KeyPair): Promise<string | undefined> {
  try {
    await writeKeyFile(file, { keyPair }, { fresh: true });
    return undefined;
  } catch (error) {
    if (!hasCode(error, 'KeyExists')) throw error;
    const { fingerprint } = (await readKeyFile(file)).keyPair;
    if (!(await store.get(fingerprint))?.revoked) throw error;
    await writeKeyFile(file, { keyPair });
    return fingerprint;
  }
}

export interface Holder {
  holder: PublicKey;
  /** The file with the private key, if it is on this host. */
  file?: string;
  name?: string;
}

/** Resolves the future holder of a token: a key on this host, or a public key. */
export async function resolveHolder(keys: KeyDirectory, who: string): Promise<Holder> {
  const path = keyFileOf(keys, who);
  const text = isPath(who) ? await readTextInput(path).catch(() => '') : '';
  if (text.includes('-----BEGIN PUBLIC KEY-----')) return { holder: parsePublicKey(text) };
  const { keyPair } = await readKeyFile(path).catch((error: unknown) => {
    if (hasCode(error, 'NoSuchKey')) throw new Error(`${path} does not exist; make a key with: feitian key create`);
    throw error;
  });
  return { holder: keyPair, file: path, ...(isPath(who) ? {} : { name: qualifiedName(who) }) };
}

interface RevocationTarget {
  /** A token's id or a key's fingerprint. */
  of: string;
  name?: string;
  expiresAtMs?: number;
}

/** A user's name stands for all keys that were issued to it: also those in other directories, and one that a rotation has not ended yet. */
export async function revocationTargets(keys: KeyDirectory, who: string, nowMs: number): Promise<RevocationTarget[]> {
  const [issued, name] = [await keys.store.list(), qualifiedName(who)];
  const ended = new Set(issued.filter(({ revoked }) => revoked && revoked.fromMs <= nowMs).map(({ id }) => id));
  const isOfUser = name.startsWith('user/') && who !== 'issuer';
  const holders = new Set(issued.filter((each) => isOfUser && each.name === name && !ended.has(each.holder)).map(({ holder }) => holder));
  const named = holders.size > 0 && !existsSync(keyFileOf(keys, who)) ? [] : [await revocationTarget(keys, who)];
  return [...named, ...[...holders].filter((of) => of !== named[0]?.of).map((of) => ({ of, name }))];
}

/** A record with an empty `issuer` only notes a revocation. */
async function revocationTarget(keys: KeyDirectory, who: string): Promise<RevocationTarget> {
  const issued = await keys.store.list();
  const token = issued.find(({ id, issuer }) => id === who && issuer !== '');
  if (token) return { of: token.id, name: token.name, expiresAtMs: token.expiresAtMs };
  const ofHolder = issued.find(({ holder }) => holder === who);
  if (ofHolder) return { of: who, name: ofHolder.name };
  try {
    const { keyPair } = await readKeyFile(keyFileOf(keys, who));
    return { of: keyPair.fingerprint, ...(isPath(who) ? {} : { name: who === 'issuer' ? who : qualifiedName(who) }) };
  } catch (error) {
    if (!hasCode(error, 'NoSuchKey', 'KeyMalformed')) throw error;
  }
  // Delegated tokens are not in the local records, so accept anything that has the form of a token id or fingerprint.
  if (/^([0-9a-z]{16}|[A-Za-z0-9_-]{43})$/.test(who)) return { of: who };
  throw new UsageError(`${who} is not a known key, fingerprint or token id; see feitian key list --issued`);
}

export type Subject = { kind: 'key'; file: KeyFile } | { kind: 'public'; key: PublicKey } | { kind: 'token'; token: string };

const TOKEN = /^[\w-]+\.[\w-]+\.[\w-]+(~[\w-]+\.[\w-]+\.[\w-]+)*$/;

/** Resolves what to show: a key on this host, any file with a key or token, or a token given directly. */
export async function resolveKeyOrToken(keys: KeyDirectory, what: string): Promise<Subject> {
  if (TOKEN.test(what)) return { kind: 'token', token: what };
  const path = what === '-' ? what : keyFileOf(keys, what);
  const text = (await readTextInput(path)).trim();
  if (TOKEN.test(text)) return { kind: 'token', token: text };
  if (text.includes('-----BEGIN PUBLIC KEY-----')) return { kind: 'public', key: parsePublicKey(text) };
  // `readKeyFile` also checks the permissions of the file.
  return { kind: 'key', file: what === '-' ? parseKeyFile(text) : await readKeyFile(path) };
}
