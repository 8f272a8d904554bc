import { X509Certificate } from 'node:crypto';
import { issuingRoot } from '../certificates/authority.ts';
import { isP256 } from '../certificates/encodings.ts';
import { certifiedHost } from '../certificates/host-certificate.ts';
import { verifyRenewal } from '../certificates/proofs.ts';
import { parseCsr } from '../certificates/request.ts';
import { CLOCK_SKEW_MS_MAX, ZhongkuiError } from '../contract.ts';
import { renewalProblem } from '../core/admission.ts';
import type { CertificateAnswer, RenewRequest } from '../join-contract.ts';
import { issueCertificate, type JoinContext } from './join-context.ts';

/**
 * RPC method: renews a host's certificate, for a new key. The request must be signed with the key of its current, unexpired certificate. `machine` is
 * the host's name, and `inTurn` serializes the operations that read and then change host records.
 */
export function renew(context: JoinContext) {
  return async (request: RenewRequest): Promise<CertificateAnswer> => {
    const { authority, store, clock, log } = context;
    const { cluster } = authority;
    const certificate = readCertificate(request.certificate);
    if (!issuingRoot(certificate, await authority.trusted(), clock.nowMs(), CLOCK_SKEW_MS_MAX))
      throw refused('it was not issued by this authority, or has expired: join again with a token');
    const current = certifiedHost(certificate, cluster);
    if (!current) throw refused(`it was not issued for a host of ${cluster}`);
    if (!isP256(certificate.publicKey) || !verifyRenewal(cluster, certificate.publicKey, request))
      throw refused('the request is not signed by its key');
    return await context.inTurn(async () => {
      const requested = await parseCsr(request.csr, cluster);
      const known = (await store.hosts()).find(({ machine }) => machine === current.machine);
      const problem = renewalProblem(current, requested, known);
      if (problem) {
        log.warn({ machine: current.machine, reason: problem }, 'renewal.refused');
        throw refused(problem);
      }
      const { serial, ...answer } = await issueCertificate(context, requested, request.csr, known?.token ?? '');
      log.info({ machine: current.machine, serial }, 'certificate.renewed');
      return answer;
    });
  };
}

function readCertificate(pem: string): X509Certificate {
  try {
    return new X509Certificate(pem);
  } catch (error) {
    throw new ZhongkuiError('CertificateRefused', 'the present certificate cannot be read', { cause: error });
  }
}

function refused(reason: string): ZhongkuiError {
  return new ZhongkuiError('CertificateRefused', `the certificate cannot be renewed: ${reason}`);
}
