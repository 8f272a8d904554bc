import { CompactSign } from 'jose';
import { ZhongkuiError } from '../contract.ts';
import { formatLink, type Link, linkProblem } from '../core/link.ts';
import type { KeyPair } from '../keys/key-pair.ts';
import { headerOf } from './decode-token.ts';

/** Encodes and signs one link of a token as a compact JWS. The signer is the issuer, or the holder of the previous link. */
export async function signLink(link: Link, signer: KeyPair): Promise<string> {
  const problem = linkProblem(link);
  if (problem !== undefined) throw new ZhongkuiError('InvalidCapability', `the token would not be valid: ${problem}`);
  return await new CompactSign(Buffer.from(formatLink(link), 'utf8'))
    .setProtectedHeader(headerOf(signer.fingerprint))
    .sign(signer.privateKey);
}
