import { createHash, createHmac, pbkdf2 as pbkdf2Callback, timingSafeEqual } from 'node:crypto';
import { promisify } from 'node:util';
import { PostgresError } from './postgres-error.ts';

/**
 * SCRAM-SHA-256 (RFC 5802 and 7677): both sides prove that they know the password, and neither sends it. The client sends a nonce. The server adds
 * its own, with a salt. The client replies with a proof over the exchange so far, and the server with its own proof.
 */
export const SCRAM = 'SCRAM-SHA-256';
const ITERATIONS = 4_096;
const KEY_BYTES = 32;

const pbkdf2 = promisify(pbkdf2Callback);
const hmac = (key: Buffer, text: string): Buffer => createHmac('sha256', key).update(text).digest();
const malformed = (): PostgresError => new PostgresError('protocolViolation', 'a SCRAM message is malformed');

export interface ScramChallenge {
  readonly message: string;
  /** The RFC's AuthMessage, without the client's final message. */
  readonly authMessagePrefix: string;
  readonly nonce: string;
  readonly salt: Buffer;
  /** The expected first field of the client's final message, which repeats its channel-binding header. */
  readonly binding: string;
}

/** Builds the server's reply to the client's first message. */
export function scramChallenge(clientFirst: string, serverNonce: string, salt: Buffer): ScramChallenge {
  const [, header, bare, clientNonce] = /^([ny],(?:a=[^,]*)?,)(n=[^,]*,r=([\x21-\x2b\x2d-\x7e]+)(?:,.*)?)$/s.exec(clientFirst) ?? [];
  if (!header || !bare || !clientNonce) throw malformed();
  const nonce = clientNonce + serverNonce;
  const message = `r=${nonce},s=${salt.toString('base64')},i=${ITERATIONS}`;
  return { message, authMessagePrefix: `${bare},${message}`, nonce, salt, binding: `c=${Buffer.from(header).toString('base64')}` };
}

/** Verifies the client's final message. @returns the server's proof, or undefined if the password is wrong */
export async function checkScramProof(clientFinal: string, challenge: ScramChallenge, password: string): Promise<string | undefined> {
  const [, withoutProof, proofText] = /^(.*),p=([A-Za-z0-9+/=]+)$/s.exec(clientFinal) ?? [];
  if (!withoutProof || !proofText) throw malformed();
  if (withoutProof !== `${challenge.binding},r=${challenge.nonce}`) throw malformed();
  const salted = await pbkdf2(password.normalize('NFKC'), challenge.salt, ITERATIONS, KEY_BYTES, 'sha256');
  const clientKey = hmac(salted, 'Client Key');
  const authMessage = `${challenge.authMessagePrefix},${withoutProof}`;
  const signature = hmac(createHash('sha256').update(clientKey).digest(), authMessage);
  const proof = Buffer.from(proofText, 'base64');
  const expected = clientKey.map((byte, i) => byte ^ signature[i]!);
  if (proof.length !== KEY_BYTES || !timingSafeEqual(proof, expected)) return undefined;
  return `v=${hmac(hmac(salted, 'Server Key'), authMessage).toString('base64')}`;
}
