import { CREDENTIALS_BYTES_MAX, type Credentials } from '../guard-contract.ts';

/**
 * How callers authenticate. A server that requires it sends a nonce and its cluster's name in its hello (handshake). For each identity that it uses
 * on the connection, the caller sends an `identify` frame with a proof for this nonce and a number, the *slot*. Each request names the slot of its
 * identity; slot 0 means none.
 *
 * Only the caller assigns slots: `identify` replaces the slot's previous identity. The caller reuses a slot only if no call with it is running, so
 * both sides always agree on its meaning.
 */
export const NONCE_BYTES = 32;
/** Caps a connection's memory on the server at a few megabytes. Far more than a process has identities, and enough for a proxy that serves a host. */
export const SLOTS_MAX = 1_024;
const CLUSTER_CHARACTERS_MAX = 255;

/** Returns the challenge in a server's hello, undefined if it does not authenticate callers, or a description of the error. */
export function readChallenge(hello: unknown): { cluster: string; nonce: Uint8Array } | undefined | string {
  const { cluster, nonce } = hello as { cluster?: unknown; nonce?: unknown };
  if (nonce === undefined) return undefined;
  if (!(nonce instanceof Uint8Array) || nonce.length !== NONCE_BYTES) return `a nonce that is not ${NONCE_BYTES} bytes`;
  if (typeof cluster !== 'string' || cluster === '' || cluster.length > CLUSTER_CHARACTERS_MAX)
    return 'a nonce without the cluster it is for';
  return { cluster, nonce };
}

export type IdentifyBody = [token: string, proof: Uint8Array];

/** Returns the credentials, or a description of the error. */
export function readIdentify(slot: number, bodyBytes: number, body: unknown): Credentials | string {
  if (slot < 1 || slot > SLOTS_MAX) return `credentials for slot ${slot}, there are slots 1 to ${SLOTS_MAX}`;
  if (bodyBytes > CREDENTIALS_BYTES_MAX) return `credentials of ${bodyBytes} bytes, the limit is ${CREDENTIALS_BYTES_MAX}`;
  if (!Array.isArray(body) || body.length !== 2) return 'credentials that are not a token and a proof';
  const [token, proof] = body as unknown[];
  if (typeof token !== 'string' || !(proof instanceof Uint8Array)) return 'credentials that are not a token and a proof';
  return { token, proof };
}
