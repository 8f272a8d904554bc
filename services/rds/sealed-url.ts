/** The address of an import's source has a password, so the workflow's history gets it encrypted with the database's key. */
import { createHash } from 'node:crypto';
import { seal, unseal } from '../base/seal.ts';
import { RdsError } from './contract.ts';

const CONTEXT = 'rds import';

const cipherKey = (key: string): Buffer => createHash('sha256').update(`${CONTEXT} ${key}`).digest();

export const sealUrl = (key: string, url: string): string => seal(cipherKey(key), CONTEXT, url);

export function unsealUrl(key: string, sealed: string): URL {
  const url = unseal(cipherKey(key), CONTEXT, sealed);
  if (url === undefined) throw new RdsError('TransferFailed', 'the address of the source was encrypted for another database');
  return new URL(url);
}
