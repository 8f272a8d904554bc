/** A host's side of getting its TLS certificate from the authority: the first with a join token, later ones by renewal. `machine` is its name. */
import { X509Certificate } from 'node:crypto';
import { type Clock, systemClock } from '../../base/clock.ts';
import { hasCode } from '../../base/errors.ts';
import { ZhongkuiError } from '../contract.ts';
import { parseJoinToken } from '../core/join-token.ts';
import type { CertificateAnswer, JoinRequest, RenewRequest } from '../join-contract.ts';
import { verifyCertificateAnswer } from './answer.ts';
import { canonicalAddress, fingerprintOf } from './encodings.ts';
import type { HostCertificate } from './host-certificate.ts';
import {
  deleteNextKey,
  ensureNextKey,
  type HostFiles,
  hasNextKey,
  installCertificate,
  loadHostCertificate,
  makeKeyDirectory,
} from './host-files.ts';
import { signJoin, signRenewal } from './proofs.ts';
import { createCsr } from './request.ts';

/** The authority's RPC methods. A Kuafu client of `joinService` has this type; the functions below take it as `ask`. */
export interface AuthorityClient {
  join(request: JoinRequest): Promise<CertificateAnswer>;
  renew(request: RenewRequest): Promise<CertificateAnswer>;
}

export interface JoinOptions {
  /** The text that `createJoinToken` returned. */
  token: string;
  machine: string;
  /** IP addresses at which the host can be reached. @default none: it can only be reached by its name */
  addresses?: readonly string[];
  files: HostFiles;
  ask: Pick<AuthorityClient, 'join'>;
  clock?: Clock;
}

/**
 * Joins this host to the cluster and creates its certificate files. After an interruption it can be repeated with the same token: the key is saved
 * before the request, and the authority reissues a certificate for the same key. A refusal leaves no files behind. Errors: JoinRefused,
 * CertificateRefused, KeyUnsafe, and connection errors such as Unavailable.
 */
export async function joinHost(options: JoinOptions): Promise<HostCertificate> {
  const { machine, files, ask, clock = systemClock } = options;
  const token = parseJoinToken(options.token.trim());
  if (!token)
    throw new ZhongkuiError(
      'JoinRefused',
      'this is not a valid join token: a token is a single line that starts with feitian-join; check that it was copied completely',
    );
  const { cluster, id, secret, roots: trustedRoots } = token;
  const addresses = (options.addresses ?? []).map((text) => {
    const address = canonicalAddress(text);
    if (address === undefined) throw new ZhongkuiError('CertificateRefused', `${text} is not an IP address`);
    return address;
  });
  const isNewKey = !(await hasNextKey(files));
  const removeDirectories = await makeKeyDirectory(files);
  const keyPem = await ensureNextKey(files);
  const csr = await createCsr(keyPem, { machine, cluster, addresses });
  const request = { token: id, csr };
  const pending = ask.join({ ...request, proof: signJoin(cluster, secret, request) });
  const answer = await pending.catch(async (error: unknown) => {
    // Delete a new key only after a refusal. After any other error, the authority may have bound the token to this key, so a retry needs it.
    if (isNewKey && hasCode(error, 'JoinRefused', 'CertificateRefused')) {
      await deleteNextKey(files, keyPem);
      await removeDirectories();
    }
    throw (
      (error instanceof ZhongkuiError &&
        error.details.used === true &&
        (await alreadyJoinedError(files, { machine, cluster }, error, clock.nowMs()))) ||
      error
    );
  });
  const received = verifyCertificateAnswer(answer, { cluster, machine, addresses, csr, keyPem, trustedRoots }, clock.nowMs());
  await installCertificate(files, received);
  return received;
}

/** For a token that was already used: if this host has a valid certificate, returns an error that says so, because the token is not the problem. */
async function alreadyJoinedError(
  files: HostFiles,
  wanted: { machine: string; cluster: string },
  error: ZhongkuiError,
  nowMs: number,
): Promise<ZhongkuiError | undefined> {
  const current = await loadHostCertificate(files).catch(() => undefined);
  if (!current || current.machine !== wanted.machine || current.cluster !== wanted.cluster || current.notAfterMs <= nowMs) return undefined;
  const until = new Date(current.notAfterMs).toISOString();
  return new ZhongkuiError(
    'JoinRefused',
    `${current.machine} has already joined ${current.cluster}: its certificate in ${files.certificateFile} is valid until ${until} and was not changed. The authority rejected the token: ${error.reason}`,
    { cause: error },
  );
}

/** Creates the host's next key, gets a certificate for it, and installs both. Errors: CertificateRefused, and connection errors (Unavailable). */
export async function renewHostCertificate(
  files: HostFiles,
  current: HostCertificate,
  ask: Pick<AuthorityClient, 'renew'>,
  nowMs: () => number,
): Promise<HostCertificate> {
  const { machine, cluster, addresses, certificate, key } = current;
  const keyPem = await ensureNextKey(files, current);
  const csr = await createCsr(keyPem, { machine, cluster, addresses });
  const request = { certificate, csr };
  const answer = await ask.renew({ ...request, proof: signRenewal(cluster, key, request) });
  const trustedRoots = current.roots.map((root) => fingerprintOf(new X509Certificate(root).raw));
  const received = verifyCertificateAnswer(answer, { cluster, machine, addresses, csr, keyPem, trustedRoots }, nowMs());
  await installCertificate(files, received);
  return received;
}
