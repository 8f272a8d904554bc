import { createPrivateKey, type KeyObject, randomBytes, X509Certificate } from 'node:crypto';
import { mkdir, readFile, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { type Clock, systemClock } from '../../base/clock.ts';
import { ignoreErrno } from '../../base/errno.ts';
import { createFile } from '../../base/replace-file.ts';
import { ZhongkuiError } from '../contract.ts';
import {
  ANNOUNCED_MS,
  CERTIFICATE_BACKDATE_MS,
  CERTIFICATE_LIFE_MS,
  needsKey,
  ROOT_LIFE_MS,
  type RootTimes,
  rotationProblem,
  signingRoot,
  trustedRoots,
} from '../core/authority-rotation.ts';
import { fullHostName, isDnsLabel } from '../core/host-names.ts';
import { tryParseJson } from '../core/link.ts';
import { assertPrivate, replaceFile } from './durable-file.ts';
import { newPrivateKeyPem } from './encodings.ts';
import { subjectAltName } from './request.ts';
import { ALGORITHM, cryptoKeysOf, x509 } from './x509.ts';

/**
 * The cluster's certificate authority. Its state is `authority.json`, readable only by its owner, with all roots that may still have valid
 * certificates (see core/authority-rotation.ts). Signing is rare and rereads the file, so changes by other processes take effect at once.
 */
export interface Authority {
  readonly cluster: string;
  /** The root that currently signs. Errors: CertificateRefused. */
  signing(): Promise<SigningRoot>;
  /** All roots that are currently trusted, including announced ones. */
  trusted(): Promise<Root[]>;
  /** Issues a host's certificate, signed `by` that root. Errors: CertificateRefused. */
  issue(by: SigningRoot, subject: CertificateSubject): Promise<{ certificate: string; serial: string; notAfterMs: number }>;
  /** Announces the next root: it is trusted now, and signs once all hosts know it. Errors: CertificateRefused while another rotation is running. */
  rotate(): Promise<Root>;
  /** Deletes keys that will not sign any more, and roots that no longer need to be trusted. */
  tidy(): Promise<void>;
}

export interface Root extends RootTimes {
  /** PEM. */
  readonly certificate: string;
}

export interface SigningRoot extends Root {
  readonly key: KeyObject;
}

export interface CertificateSubject {
  readonly machine: string;
  readonly addresses: readonly string[];
  /** The public key, as SPKI in DER. */
  readonly spki: Uint8Array;
}

const rootSchema = z.object({
  certificate: z.string(),
  /** PKCS#8 PEM. Only present while the root signs or will sign. */
  key: z.string().optional(),
  notBeforeMs: z.number(),
  notAfterMs: z.number(),
  signsFromMs: z.number(),
});
const fileSchema = z.object({ version: z.literal(1), cluster: z.string(), roots: z.array(rootSchema).min(1) });
type StoredRoot = z.infer<typeof rootSchema>;

export interface AuthorityOptions {
  directory: string;
  /** If there is no authority in the directory, one is created for this cluster. @default the cluster of the authority in the directory */
  cluster?: string;
  clock?: Clock;
}

/** Opens the authority, or creates it. Errors: KeyUnsafe, KeyMalformed, NoSuchKey. */
export async function openAuthority({ directory, cluster: given, clock = systemClock }: AuthorityOptions): Promise<Authority> {
  const path = join(directory, 'authority.json');
  if (given !== undefined) await createIfMissing(path, given, clock);
  const { cluster, roots: storedRoots } = await readAuthority(path);
  if (given !== undefined && given !== cluster)
    throw new ZhongkuiError('KeyMalformed', `${path} is the authority of ${cluster}, not of ${given}`);
  if (given !== undefined && isCreatedInFuture(storedRoots, clock.nowMs()))
    await replaceFile(path, textOf(cluster, [...storedRoots, await newRoot(cluster, clock.nowMs(), 0)]));
  const roots = async (): Promise<StoredRoot[]> => (await readAuthority(path)).roots;
  const serialize = (kept: readonly StoredRoot[]): string => textOf(cluster, kept);

  return {
    cluster,
    async signing() {
      const root = signingRoot(await roots(), clock.nowMs());
      if (root?.key === undefined)
        throw new ZhongkuiError('CertificateRefused', 'no root of the authority is valid now: check the clock of its host and its file');
      return { ...root, key: createPrivateKey(root.key) };
    },
    trusted: async () => trustedRoots(await roots(), clock.nowMs()).map(({ key: _, ...root }) => root),
    issue: (by, subject) => issue(by, cluster, subject, clock.nowMs()),
    async rotate() {
      const nowMs = clock.nowMs();
      const storedRoots = await roots();
      const problem = rotationProblem(storedRoots, nowMs);
      if (problem) throw new ZhongkuiError('CertificateRefused', `the authority's key cannot be rotated now: ${problem}`);
      const next = await newRoot(cluster, nowMs, ANNOUNCED_MS);
      await replaceFile(path, serialize([...pruneRoots(storedRoots, nowMs), next]));
      const { key: _, ...announced } = next;
      return announced;
    },
    async tidy() {
      const storedRoots = await roots();
      const kept = pruneRoots(storedRoots, clock.nowMs());
      // If all roots have expired, keep the file, so that people can examine it.
      if (kept.length > 0 && serialize(kept) !== serialize(storedRoots)) await replaceFile(path, serialize(kept));
    },
  };
}

/**
 * Whether the clock was ahead when the authority was created, so that its root cannot sign yet. A second root is then added to sign meanwhile. The
 * first one is kept, because the clock may instead be behind now.
 */
const isCreatedInFuture = (roots: readonly StoredRoot[], nowMs: number): boolean =>
  signingRoot(roots, nowMs) === undefined && roots.some(({ signsFromMs }) => signsFromMs > nowMs);

/** Creates the authority's file, unless it exists. */
async function createIfMissing(path: string, cluster: string, clock: Clock): Promise<void> {
  if (!isDnsLabel(cluster)) throw new ZhongkuiError('CertificateRefused', `${cluster} is not a valid name for a cluster with certificates`);
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  if (await stat(path).catch(ignoreErrno('ENOENT'))) return;
  // Another process may do the same concurrently. Only one file is created, and both processes use it.
  await createFile(path, textOf(cluster, [await newRoot(cluster, clock.nowMs(), 0)]));
}

const textOf = (cluster: string, roots: readonly StoredRoot[]): string => `${JSON.stringify({ version: 1, cluster, roots }, null, 2)}\n`;

async function readAuthority(path: string): Promise<z.infer<typeof fileSchema>> {
  const text = await readFile(path, 'utf8').catch(ignoreErrno('ENOENT'));
  if (text === undefined) throw new ZhongkuiError('NoSuchKey', `there is no authority in ${dirname(path)}`);
  await assertPrivate(path);
  const parsed = fileSchema.safeParse(tryParseJson(text));
  if (!parsed.success) throw new ZhongkuiError('KeyMalformed', `${path} is not a file of an authority`, { cause: parsed.error });
  return parsed.data;
}

function pruneRoots(roots: readonly StoredRoot[], nowMs: number): StoredRoot[] {
  return trustedRoots(roots, nowMs).map((root) => (needsKey(roots, root, nowMs) ? root : { ...root, key: undefined }));
}

async function newRoot(cluster: string, nowMs: number, announcedMs: number): Promise<StoredRoot> {
  const key = newPrivateKeyPem();
  const keys = await cryptoKeysOf(key);
  const signsFromMs = nowMs + announcedMs;
  // Certificates store times in whole seconds.
  const notBeforeMs = Math.floor((nowMs - CERTIFICATE_BACKDATE_MS) / 1_000) * 1_000;
  const notAfterMs = notBeforeMs + ROOT_LIFE_MS;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: positive(newSerial()),
    // Each root needs a unique name. Otherwise TLS could try to verify a chain with the wrong root.
    name: `CN=feitian ${cluster} ${randomBytes(6).toString('hex')}`,
    notBefore: new Date(notBeforeMs),
    notAfter: new Date(notAfterMs),
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: [
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
    ],
  });
  return { certificate: `${certificate.toString('pem')}\n`, key, notBeforeMs, notAfterMs, signsFromMs };
}

async function issue(
  by: SigningRoot,
  cluster: string,
  { machine, addresses, spki }: CertificateSubject,
  nowMs: number,
): Promise<{ certificate: string; serial: string; notAfterMs: number }> {
  const serial = newSerial();
  const notAfterMs = Math.floor((nowMs + CERTIFICATE_LIFE_MS) / 1_000) * 1_000;
  const keys = await cryptoKeysOf(by.key.export({ type: 'pkcs8', format: 'pem' }).toString());
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: positive(serial),
    issuer: new x509.X509Certificate(by.certificate).subject,
    subject: `CN=${machine}`,
    notBefore: new Date(nowMs - CERTIFICATE_BACKDATE_MS),
    notAfter: new Date(notAfterMs),
    publicKey: spki as never,
    signingKey: keys.privateKey,
    signingAlgorithm: ALGORITHM,
    // Required by RFC 5280, section 4.2.1.
    extensions: [
      await x509.AuthorityKeyIdentifierExtension.create(keys.publicKey),
      await x509.SubjectKeyIdentifierExtension.create(spki as never),
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
      subjectAltName(fullHostName(machine, cluster), addresses),
    ],
  });
  return { certificate: `${certificate.toString('pem')}\n`, serial, notAfterMs };
}

function newSerial(): string {
  return randomBytes(16).toString('hex');
}

/** A serial number must be a positive integer. The leading zero byte keeps its first bit from being read as a sign. */
const positive = (serial: string): string => `00${serial}`;

/** The root that issued a host's certificate. Undefined if none did, or if the certificate is not valid now. The host's name is not checked. */
export function issuingRoot<R extends Root>(
  certificate: X509Certificate,
  roots: readonly R[],
  nowMs: number,
  skewMs: number,
): R | undefined {
  if (certificate.ca || nowMs < Date.parse(certificate.validFrom) - skewMs || nowMs >= Date.parse(certificate.validTo) + skewMs)
    return undefined;
  return roots.find((root) => {
    const issuer = new X509Certificate(root.certificate);
    return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
  });
}
