import { createHash, createHmac, createSecretKey, type KeyObject, timingSafeEqual } from 'node:crypto';
import type { Credential } from './core/credential.ts';

const KEYS_MAX = 1000;
const keys = new Map<string, { readonly secret: string; readonly scope: string; readonly key: KeyObject }>();

/** The credential scope: the day, region and service for which a signature is valid. */
export const formatScope = ({ date, region, service }: Omit<Credential, 'accessKeyId'>): string =>
  `${date}/${region}/${service}/aws4_request`;

/** Derives the SigV4 signing key. That takes four HMACs and the key is valid for a day, so the last one of each access key is cached. */
export function signingKey(secret: string, credential: Credential): KeyObject {
  const { accessKeyId, date, region, service } = credential;
  const scope = formatScope(credential);
  const cached = keys.get(accessKeyId);
  if (cached && cached.scope === scope && cached.secret === secret) return cached.key;
  const steps = [date, region, service, 'aws4_request'];
  const key = createSecretKey(steps.reduce<Buffer>((before, step) => hmac(before, step).digest(), Buffer.from(`AWS4${secret}`)));
  if (keys.size >= KEYS_MAX) keys.clear();
  keys.set(accessKeyId, { secret, scope, key });
  return key;
}

const hmac = (key: KeyObject | Buffer, text: string) => createHmac('sha256', key).update(text, 'latin1');

export const sign = (key: KeyObject, text: string): string => hmac(key, text).digest('hex');

/** Node exposes header bytes as Latin-1 strings, whatever their real encoding. */
export const sha256 = (text: string): string => createHash('sha256').update(text, 'latin1').digest('hex');

/** Constant-time comparison. */
export function isSameSignature(given: string, expected: string): boolean {
  return given.length === expected.length && timingSafeEqual(Buffer.from(given, 'latin1'), Buffer.from(expected, 'latin1'));
}
