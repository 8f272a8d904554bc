/** A host's check of the CA's response to its certificate request: an already trusted root must have signed it for exactly this request. */
import { X509Certificate } from 'node:crypto';
import { CLOCK_SKEW_MS_MAX, ZhongkuiError } from '../contract.ts';
import type { CertificateAnswer } from '../join-contract.ts';
import { fingerprintOf } from './encodings.ts';
import { type HostCertificate, readHostCertificate } from './host-certificate.ts';
import { verifyAnswer } from './proofs.ts';

export interface SentRequest {
  readonly cluster: string;
  readonly machine: string;
  readonly addresses: readonly string[];
  readonly csr: Uint8Array;
  readonly keyPem: string;
  /** SHA-256 of the root certificates that were trusted before the request. */
  readonly trustedRoots: readonly string[];
}

/** Returns the host's new certificate if the answer passes all checks. Errors: CertificateRefused. */
export function verifyCertificateAnswer(answer: CertificateAnswer, sent: SentRequest, nowMs: number): HostCertificate {
  const { cluster, machine, csr, keyPem, trustedRoots } = sent;
  let received: HostCertificate | undefined;
  try {
    const roots = answer.roots.map((pem) => new X509Certificate(pem));
    const leaf = new X509Certificate(answer.certificate);
    const signer = roots.find(
      (root) => trustedRoots.includes(fingerprintOf(root.raw)) && verifyAnswer(cluster, root.publicKey, csr, answer),
    );
    if (!signer) throw refused('it is not signed by an authority that this host trusts');
    if (!leaf.checkIssued(signer) || !leaf.verify(signer.publicKey)) throw refused('its certificate was issued by another authority');
    received = readHostCertificate(answer.certificate + answer.roots.join(''), [keyPem]);
  } catch (error) {
    if (error instanceof ZhongkuiError && error.code === 'CertificateRefused') throw error;
    throw refused('it cannot be read', error);
  }
  if (received.machine !== machine || received.cluster !== cluster) throw refused(`it is for ${received.machine}.${received.cluster}`);
  const missingAddress = sent.addresses.find((address) => !received.addresses.includes(address));
  if (missingAddress !== undefined) throw refused(`its certificate is not for ${missingAddress}`);
  if (nowMs < received.notBeforeMs - CLOCK_SKEW_MS_MAX || nowMs >= received.notAfterMs)
    throw refused("its certificate is not valid by this host's clock: set the clock right");
  return received;
}

function refused(reason: string, cause?: unknown): ZhongkuiError {
  return new ZhongkuiError('CertificateRefused', `the authority's answer: ${reason}`, { cause });
}
