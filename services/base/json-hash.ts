import { createHash } from 'node:crypto';

/** The SHA-256 of a value's JSON, in base64url. Stores keep such hashes, so the result must never change. */
export const jsonHash = (value: unknown): string => createHash('sha256').update(JSON.stringify(value)).digest('base64url');
