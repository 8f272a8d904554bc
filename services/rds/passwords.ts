/** The passwords of RDS users are never passed around: each is derived, where needed, from its database's key and the user's password counter. */
import { createHash, createHmac, pbkdf2Sync } from 'node:crypto';
import { readSharedKey } from '../nuwa/client.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import { type Database, keyPath, RdsError } from './contract.ts';

const hmac = (key: Uint8Array | string, text: string): Buffer => createHmac('sha256', key).update(text).digest();

export async function readKey(nuwa: NuwaClient, id: string): Promise<string> {
  const key = await readSharedKey(nuwa, keyPath(id));
  if (key === undefined) throw new RdsError('UnknownDatabase', `the key of the database is not in Nuwa, at ${keyPath(id)}`);
  return key;
}

/** 160 bits in hex, which needs no quoting in a URL or a file. */
export function passwordOf(key: string, { users }: Pick<Database, 'users'>, user: string): string {
  const number = Object.hasOwn(users, user) ? users[user]!.password : 0;
  return hmac(key, `${user}/${number}`).toString('hex').slice(0, 40);
}

const ITERATIONS = 4_096;

/** A deterministic SCRAM verifier (RFC 5803). Postgres gets only this, so the password appears in none of its logs. */
export function verifierOf(password: string): string {
  const salt = hmac(password, 'salt').subarray(0, 16);
  const salted = pbkdf2Sync(password, salt, ITERATIONS, 32, 'sha256');
  const stored = createHash('sha256').update(hmac(salted, 'Client Key')).digest('base64');
  return `SCRAM-SHA-256$${ITERATIONS}:${salt.toString('base64')}$${stored}:${hmac(salted, 'Server Key').toString('base64')}`;
}
