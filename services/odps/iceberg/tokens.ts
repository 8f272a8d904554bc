/**
 * Iceberg clients exchange an access key's id and secret for a token (OAuth 2.0 client credentials). The token contains a temporary key, which can
 * also read the tables' files. So clients need no other settings, and the access key's secret is not passed on.
 */
import { timingSafeEqual } from 'node:crypto';
import { type FindKey, type KeyHolder, temporaryKey } from '../../access-keys/client.ts';
import type { KeyPair } from '../../access-keys/contract.ts';
import { ODPS_SERVICE } from '../contract.ts';
import { IcebergError } from './iceberg-error.ts';

/** Lifetime of the temporary key: as long as a superseded table version stays readable. */
const KEY_LIFETIME_MS = 24 * 3_600_000;
/** Token lifetime. Clients thus get a new temporary key hourly, so a client that opens a table can read it for most of a day. */
const TOKEN_LIFETIME_S = 3_600;

/** Answers a token request. `form` is its URL-encoded body. Errors: BadRequestException, NotAuthorizedException. */
export async function issueToken(
  form: string,
  authorization: string | undefined,
  findKey: FindKey,
  nowMs: number,
  onLogin?: (accessKeyId: string) => void,
): Promise<object> {
  const fields = new URLSearchParams(form);
  if (fields.get('grant_type') !== 'client_credentials')
    throw new IcebergError(
      'BadRequestException',
      'only the grant type client_credentials is supported: set token-exchange-enabled to false',
    );
  const [id, secret] = [fields.get('client_id'), fields.get('client_secret')];
  const given = id !== null && secret !== null ? { accessKeyId: id, secretAccessKey: secret } : pairOf(authorization, 'Basic');
  await findHolder(given, findKey);
  onLogin?.(given!.accessKeyId);
  const key = temporaryKey({ accessKeyId: given!.accessKeyId, secret: given!.secretAccessKey }, ODPS_SERVICE, nowMs + KEY_LIFETIME_MS);
  const token = Buffer.from(`${key.accessKeyId}:${key.secretAccessKey}`).toString('base64url');
  return {
    access_token: token,
    token_type: 'bearer',
    issued_token_type: 'urn:ietf:params:oauth:token-type:access_token',
    expires_in: TOKEN_LIFETIME_S,
  };
}

export interface SignedIn {
  holder: KeyHolder;
  key: KeyPair;
}

/** Authenticates a request by its bearer token. Errors: NotAuthorizedException. */
export async function readToken(authorization: string | undefined, findKey: FindKey): Promise<SignedIn> {
  const key = pairOf(authorization, 'Bearer');
  return { holder: await findHolder(key, findKey), key: key! };
}

function pairOf(authorization: string | undefined, scheme: 'Basic' | 'Bearer'): KeyPair | undefined {
  const [given, value = ''] = authorization?.split(' ') ?? [];
  const [, accessKeyId, secretAccessKey] = /^([^:]+):(.+)$/.exec(Buffer.from(value, 'base64').toString()) ?? [];
  if (given?.toLowerCase() !== scheme.toLowerCase() || accessKeyId === undefined) return undefined;
  return { accessKeyId, secretAccessKey: secretAccessKey! };
}

async function findHolder(given: KeyPair | undefined, findKey: FindKey): Promise<KeyHolder> {
  const found = given && (await findKey(given.accessKeyId));
  if (!found || !isSame(found.secret, given.secretAccessKey))
    throw new IcebergError(
      'NotAuthorizedException',
      'the access key is unknown, its secret is wrong, or the token is too old: set `credential` to ID:SECRET of an access key',
      given?.accessKeyId,
    );
  const { secret: _, ...holder } = found;
  return holder;
}

function isSame(secret: string, given: string): boolean {
  const [a, b] = [Buffer.from(secret), Buffer.from(given)];
  return a.length === b.length && timingSafeEqual(a, b);
}
