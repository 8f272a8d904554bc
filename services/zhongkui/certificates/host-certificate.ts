import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { ZhongkuiError } from '../contract.ts';
import type { Validity } from '../core/certificate-renewal.ts';
import { hostLabelOf } from '../core/host-names.ts';
import { canonicalAddress, certificatesIn, spkiOf } from './encodings.ts';

/** A host's TLS certificate with its key and the authority's root certificates, all verified to belong together. `machine` is the host's name. */
export interface HostCertificate extends Validity {
  readonly machine: string;
  readonly cluster: string;
  readonly addresses: readonly string[];
  readonly serial: string;
  /** PEM. */
  readonly certificate: string;
  readonly keyPem: string;
  readonly key: KeyObject;
  /** PEM of each trusted root. */
  readonly roots: readonly string[];
}

/** Parses and verifies `bundle`: a certificate, followed by the roots. One of the private `keys` must match it. Errors: KeyMalformed. */
export function readHostCertificate(bundle: string, keys: readonly string[]): HostCertificate {
  const [certificate, ...roots] = certificatesIn(bundle);
  if (certificate === undefined || roots.length === 0)
    throw malformed('there must be a certificate in the file, and the roots of the authority after it');
  let leaf: X509Certificate;
  let pairs: { keyPem: string; key: KeyObject }[];
  try {
    leaf = new X509Certificate(certificate);
    pairs = keys.map((keyPem) => ({ keyPem, key: createPrivateKey(keyPem) }));
  } catch (error) {
    throw malformed('the certificate or its key cannot be read', error);
  }
  const spki = spkiOf(leaf.publicKey);
  const pair = pairs.find(({ key }) => spkiOf(key).equals(spki));
  if (!pair) throw malformed('the key does not belong to the certificate');
  const name = namesOf(leaf).find(({ type }) => type === 'DNS')?.value ?? '';
  const cluster = name.slice(name.indexOf('.') + 1);
  const subject = certifiedHost(leaf, cluster);
  if (!subject) throw malformed('the certificate was not issued for a host');
  return {
    ...subject,
    cluster,
    serial: leaf.serialNumber.toLowerCase(),
    certificate,
    ...pair,
    roots,
    notBeforeMs: Date.parse(leaf.validFrom),
    notAfterMs: Date.parse(leaf.validTo),
  };
}

/** The host name and addresses in a certificate; undefined if it was not issued for a host of this cluster. */
export function certifiedHost(certificate: X509Certificate, cluster: string): { machine: string; addresses: string[] } | undefined {
  const names = namesOf(certificate);
  const [name, ...others] = names.filter(({ type }) => type === 'DNS');
  const machine = name && hostLabelOf(name.value, cluster);
  if (machine === undefined || others.length > 0) return undefined;
  const addresses = names.flatMap(({ type, value }) => (type === 'IP Address' ? [canonicalAddress(value) ?? value] : []));
  return { machine, addresses };
}

/** The subject alternative names. Node writes `DNS:a, IP Address:10.0.0.1`, and quotes unusual values, which our authority never issues. */
function namesOf(certificate: X509Certificate): { type: string; value: string }[] {
  const text = certificate.subjectAltName ?? '';
  if (text.includes('"')) return [];
  return text.split(', ').map((part) => ({ type: part.slice(0, part.indexOf(':')), value: part.slice(part.indexOf(':') + 1) }));
}

function malformed(reason: string, cause?: unknown): ZhongkuiError {
  return new ZhongkuiError('KeyMalformed', reason, { cause });
}
