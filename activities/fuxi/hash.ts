import { createHash } from 'node:crypto';

/** In base64 characters: 96 bits make a collision negligible and keep the plan small. */
const HASH_LENGTH = 16;

/** A short hash of a value's JSON. */
export const hashOf = (value: unknown): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('base64url').slice(0, HASH_LENGTH);
