import { createHmac, randomBytes } from 'node:crypto';

/** As long as those of AWS, because some clients check the length. */
const ID_CHARACTERS = 20;
const SECRET_CHARACTERS = 40;
const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';

export const isAccessKeyId = (text: string): boolean => text.length === ID_CHARACTERS && /^FT[A-Z2-7]+$/.test(text);

/** A random id of 90 bits. */
export function newAccessKeyId(): string {
  let id = 'FT';
  for (const byte of randomBytes(ID_CHARACTERS - id.length)) id += ALPHABET[byte & 31];
  return id;
}

/** Derives a key's secret (160 bits) from its id. It cannot be computed without the cluster key. */
export function secretOf(accessKeyId: string, clusterKey: Buffer): string {
  return createHmac('sha256', clusterKey).update(accessKeyId).digest('hex').slice(0, SECRET_CHARACTERS);
}
