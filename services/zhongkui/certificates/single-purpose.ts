import { createPublicKey, randomBytes } from 'node:crypto';
import { isIP } from 'node:net';
import { CERTIFICATE_BACKDATE_MS } from '../core/authority-rotation.ts';
import type { SigningRoot } from './authority.ts';
import { spkiOf } from './encodings.ts';
import { ALGORITHM, cryptoKeysOf, x509 } from './x509.ts';

export interface SinglePurpose {
  purpose: 'server' | 'client';
  /** DNS names and IP addresses. */
  names: readonly string[];
  /** The private or the public key. */
  keyPem: string;
  lifeMs: number;
}

/** Issues a certificate that, unlike that of a host, is valid for only one side of a connection. */
export async function issueSinglePurpose(
  by: SigningRoot,
  { names, keyPem, lifeMs, purpose }: SinglePurpose,
  nowMs: number,
): Promise<string> {
  const keys = await cryptoKeysOf(by.key.export({ type: 'pkcs8', format: 'pem' }).toString());
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: `01${randomBytes(16).toString('hex')}`,
    issuer: new x509.X509Certificate(by.certificate).subject,
    subject: `CN=feitian ${purpose}`,
    notBefore: new Date(nowMs - CERTIFICATE_BACKDATE_MS),
    notAfter: new Date(nowMs + lifeMs),
    publicKey: spkiOf(createPublicKey(keyPem)) as never,
    signingKey: keys.privateKey,
    signingAlgorithm: ALGORITHM,
    extensions: [
      await x509.AuthorityKeyIdentifierExtension.create(keys.publicKey),
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage[`${purpose}Auth`]]),
      new x509.SubjectAlternativeNameExtension(names.map((value) => ({ type: isIP(value) ? 'ip' : 'dns', value }))),
    ],
  });
  return `${certificate.toString('pem')}\n`;
}
