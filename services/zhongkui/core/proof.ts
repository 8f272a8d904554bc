/**
 * The text that a caller signs on each connection, to prove that it holds its token's key. The server chooses `nonce`; `binding` is the TLS channel
 * binding. The format is unambiguous, and differs from all other texts that are signed with the same key.
 *
 *   "feitian proof 1" NUL, then four fields, each as its length in four bytes (big-endian) and its bytes:
 *   cluster (UTF-8), nonce, binding with a 1 before it (or only a 0 if there is none), SHA-256 of the token
 *
 * The signature of a token's link covers only base64url and dots, and never a NUL. So neither signature can be used as the other.
 */

export const NONCE_BYTES = 32;
export const PROOF_BYTES = 64;
const PREFIX = 'feitian proof 1\0';

export interface ProofFields {
  readonly cluster: string;
  readonly nonce: Uint8Array;
  readonly binding?: Uint8Array;
  readonly tokenDigest: Uint8Array;
}

const encoder = new TextEncoder();

export function proofText({ cluster, nonce, binding, tokenDigest }: ProofFields): Uint8Array {
  const bound = binding === undefined ? Uint8Array.of(0) : Uint8Array.of(1, ...binding);
  const fields = [encoder.encode(cluster), nonce, bound, tokenDigest];
  const prefix = encoder.encode(PREFIX);
  const text = new Uint8Array(prefix.length + fields.reduce((sum, field) => sum + 4 + field.length, 0));
  const view = new DataView(text.buffer);
  text.set(prefix);
  let at = prefix.length;
  for (const field of fields) {
    view.setUint32(at, field.length);
    text.set(field, at + 4);
    at += 4 + field.length;
  }
  return text;
}
