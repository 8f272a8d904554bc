import { compactVerify } from 'jose';
import { ZhongkuiError } from '../contract.ts';
import { type PublicKey, publicKeyFromX } from '../keys/key-pair.ts';
import { type DecodedToken, decodeToken } from './decode-token.ts';

/** Checks a token's chain of signatures; `issuerKey` looks up trusted issuers. Expiry and revocation are checked separately. */
export async function verifyToken(token: unknown, issuerKey: (fingerprint: string) => PublicKey | undefined): Promise<DecodedToken> {
  const decoded = decodeToken(token);
  let signer = issuerKey(decoded.links[0]!.signer);
  if (!signer) throw new ZhongkuiError('TokenForged', 'the issuer of the token is not trusted here');
  // Start at the issuer, so that a forged token costs only one signature check, however long its chain is.
  for (const [i, text] of decoded.texts.entries()) {
    await checkSignature(text, signer);
    signer = publicKeyFromX(decoded.links[i]!.key);
  }
  return decoded;
}

async function checkSignature(text: string, signer: PublicKey): Promise<void> {
  try {
    await compactVerify(text, signer.key, { algorithms: ['EdDSA'] });
  } catch (error) {
    // Drop the cause, because jose's message may contain parts of the token.
    throw new ZhongkuiError('TokenForged', `a signature of the token is not valid (${(error as { code?: string }).code ?? 'unknown'})`);
  }
}
