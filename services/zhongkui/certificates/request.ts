/** Certificate signing requests (PKCS#10, DER): a host creates one, and the authority parses it strictly. `machine` is the host's name. */
import { createPublicKey } from 'node:crypto';
import { messageOf } from '../../base/errors.ts';
import { ZhongkuiError } from '../contract.ts';
import { type CsrContents, requestProblem } from '../core/admission.ts';
import { isDer } from '../core/der.ts';
import { fullHostName } from '../core/host-names.ts';
import { CSR_BYTES_MAX } from '../join-contract.ts';
import { canonicalAddress, fingerprintOf, isP256 } from './encodings.ts';
import { ALGORITHM, cryptoKeysOf, x509 } from './x509.ts';

export async function createCsr(
  privateKeyPem: string,
  { machine, cluster, addresses }: { machine: string; cluster: string; addresses: readonly string[] },
): Promise<Buffer> {
  const request = await x509.Pkcs10CertificateRequestGenerator.create({
    name: `CN=${machine}`,
    keys: await cryptoKeysOf(privateKeyPem),
    signingAlgorithm: ALGORITHM,
    extensions: [subjectAltName(fullHostName(machine, cluster), addresses)],
  });
  return Buffer.from(request.rawData);
}

export function subjectAltName(name: string, addresses: readonly string[]): InstanceType<typeof x509.SubjectAlternativeNameExtension> {
  return new x509.SubjectAlternativeNameExtension([
    { type: 'dns', value: name },
    ...addresses.map((value) => ({ type: 'ip' as const, value })),
  ]);
}

export interface ParsedCsr extends CsrContents {
  readonly spki: Uint8Array;
}

const EXTENSION_REQUEST = '1.2.840.113549.1.9.14';
const SUBJECT_ALT_NAME = '2.5.29.17';

/** Parses a request from an untrusted sender. Errors: only CertificateRefused. */
export async function parseCsr(der: Uint8Array, cluster: string): Promise<ParsedCsr> {
  if (der.length > CSR_BYTES_MAX) throw refused(`it has more than ${CSR_BYTES_MAX} bytes`);
  let read: ParsedCsr | string;
  try {
    read = await parse(der);
  } catch (error) {
    throw refused(`it cannot be read: ${messageOf(error).slice(0, 200)}`, error);
  }
  const problem = typeof read === 'string' ? read : requestProblem(read, cluster);
  if (problem) throw refused(problem);
  return read as ParsedCsr;
}

/** @returns the parsed request, or a description of its problem */
async function parse(der: Uint8Array): Promise<ParsedCsr | string> {
  // Reject extra bytes at the end and lengths in a longer form than necessary, so that each request has only one encoding.
  if (!isDer(der)) return 'it is not valid DER';
  const request = new x509.Pkcs10CertificateRequest(der as never);
  const spki = Buffer.from(request.publicKey.rawData);
  if (!isP256(createPublicKey({ key: spki, type: 'spki', format: 'der' }))) return 'its key must be of P-256';
  if (!hasCanonicalEnvelope(der, Buffer.from(request.signature))) return 'its signature is not valid DER';
  if (!(await request.verify())) return 'it is not signed by the key it is for';

  if (request.attributes.some(({ type }) => type !== EXTENSION_REQUEST)) return 'it asks for more than names';
  const [names, ...others] = request.extensions;
  if (names?.type !== SUBJECT_ALT_NAME || others.length > 0) return 'it must ask for names and nothing else';
  const items = new x509.SubjectAlternativeNameExtension(names.rawData as never).names.items;
  const addresses: string[] = [];
  for (const { type, value } of items) {
    if (type !== 'dns' && type !== 'ip') return `it asks for a name of type ${type}`;
    if (type !== 'ip') continue;
    const address = canonicalAddress(value);
    if (address === undefined) return `it asks for ${JSON.stringify(value.slice(0, 60))}, which is not an IP address`;
    addresses.push(address);
  }
  const [machine, ...more] = request.subjectName.getField('CN');
  if (machine === undefined || more.length > 0 || request.subject !== `CN=${machine}`) return 'its subject must be CN=<host>';
  return { machine, names: items.flatMap(({ type, value }) => (type === 'dns' ? [value] : [])), addresses, key: fingerprintOf(spki), spki };
}

/** ecdsa-with-SHA256 (RFC 5758), the only algorithm that is accepted for P-256 keys. */
const ALGORITHM_DER = Buffer.from('300a06082a8648ce3d040302', 'hex');

/**
 * Checks that the parts which the signature does not cover are in their only valid DER form: the outer frame, the algorithm and the signature itself. The
 * library also accepts signatures with wrong lengths, so without this check one request could have several encodings.
 */
function hasCanonicalEnvelope(der: Uint8Array, signature: Buffer): boolean {
  const end = Buffer.concat([ALGORITHM_DER, Buffer.from([0x03, signature.length + 1, 0x00]), signature]);
  return contentOf(der) !== undefined && end.equals(der.subarray(-end.length)) && isSignature(signature);
}

/** The contents of a DER SEQUENCE. Undefined if there are trailing bytes, or if its length is not in the shortest form. */
function contentOf(der: Uint8Array): Uint8Array | undefined {
  const lengthBytes = der[1]! < 0x80 ? 0 : der[1]! - 0x80;
  if (der[0] !== 0x30 || lengthBytes > 2) return undefined;
  const content = der.subarray(2 + lengthBytes);
  const length = lengthBytes === 0 ? der[1]! : Buffer.from(der.buffer, der.byteOffset).readUIntBE(2, lengthBytes);
  const shortest = content.length < 0x80 ? 0 : content.length < 0x100 ? 1 : 2;
  return length === content.length && lengthBytes === shortest ? content : undefined;
}

/** Whether this is an ECDSA signature in DER: two positive integers (RFC 3279, section 2.2.3) of at most 33 bytes. */
function isSignature(der: Uint8Array): boolean {
  let rest = contentOf(der);
  for (let integers = 0; rest !== undefined && integers < 2; integers++) {
    const [tag, length = 0, first = 0x80, second = 0x80] = rest;
    const padded = first === 0 && length > 1 && second < 0x80;
    rest =
      tag === 0x02 && length > 0 && length <= 33 && length + 2 <= rest.length && first < 0x80 && !padded
        ? rest.subarray(2 + length)
        : undefined;
  }
  return rest?.length === 0;
}

function refused(reason: string, cause?: unknown): ZhongkuiError {
  return new ZhongkuiError('CertificateRefused', `the request for a certificate: ${reason}`, { cause });
}
