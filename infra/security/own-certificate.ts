/** The certificate of `up --certificate`. */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { createSecureContext, rootCertificates } from 'node:tls';
import { messageOf } from '../../services/base/errors.ts';
import { type CertificateFiles, type CertificatePair, readCertificatePair } from '../../services/base/server-certificate.ts';
import { certificatesIn } from '../../services/zhongkui/certificates/encodings.ts';
import { ClusterError } from '../errors.ts';

export interface OwnCertificate extends CertificatePair {
  leaf: X509Certificate;
  /** The certificate of its root authority. */
  root: string;
}

const SYSTEM_BUNDLES = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/certs/ca-bundle.crt', '/etc/ssl/cert.pem'];

export function systemRoots(): string {
  const file = [process.env.SSL_CERT_FILE, ...SYSTEM_BUNDLES].find((each) => each && existsSync(each));
  return file ? readFileSync(file, 'utf8') : rootCertificates.join('\n');
}

/** Errors: BadConfig. */
export async function readOwnCertificate(files: CertificateFiles, nowMs: number): Promise<OwnCertificate> {
  try {
    const pair = await readCertificatePair(files);
    createSecureContext(pair);
    const leaf = new X509Certificate(pair.cert);
    if (nowMs < Date.parse(leaf.validFrom) || nowMs > Date.parse(leaf.validTo))
      throw new Error(`it is valid only from ${leaf.validFrom} to ${leaf.validTo}`);
    if (leaf.ca)
      throw new Error("Temporal's workers reject a server certificate with CA:TRUE; with openssl, add -addext basicConstraints=CA:FALSE");
    return { ...pair, leaf, root: rootOf(pair.cert).toString() };
  } catch (cause) {
    const advice = 'Name another with --certificate, or do without it with --no-certificate';
    throw new ClusterError('BadConfig', `the certificate ${files.certificateFile} can't be used: ${messageOf(cause)}. ${advice}`, {
      cause,
    });
  }
}

const parseAll = (pem: string): X509Certificate[] => certificatesIn(pem).map((each) => new X509Certificate(each));
const hasSigned = (issuer: X509Certificate, certificate: X509Certificate): boolean =>
  certificate.issuer === issuer.subject && certificate.verify(issuer.publicKey);

function rootOf(pem: string): X509Certificate {
  const chain = parseAll(pem);
  if (!chain.slice(1).every((issuer, i) => hasSigned(issuer, chain[i]!)))
    throw new Error('each certificate must be followed by its issuer');
  const last = chain.at(-1)!;
  const root = hasSigned(last, last) ? last : parseAll(systemRoots()).find((known) => chain.some((each) => hasSigned(known, each)));
  if (!root) throw new Error(`this host does not know its issuer (${last.issuer}), so append the issuer's certificate to the file`);
  return root;
}
