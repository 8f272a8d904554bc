import { verifyJoin } from '../certificates/proofs.ts';
import { parseCsr } from '../certificates/request.ts';
import { ZhongkuiError } from '../contract.ts';
import { hostProblem, tokenProblem } from '../core/admission.ts';
import { isJoinTokenId } from '../core/join-token.ts';
import type { CertificateAnswer, JoinRequest } from '../join-contract.ts';
import { issueCertificate, type JoinContext } from './join-context.ts';

/**
 * Issues the first certificate of a new host (`machine`) in exchange for a join token. Cheap checks come first, with the proof that the host has the
 * token; the rest runs one request at a time. The token is marked as used (claimed) after all checks and before the certificate is issued. After a
 * crash in between, the same key can repeat the request.
 */
export function join(context: JoinContext) {
  return async (request: JoinRequest): Promise<CertificateAnswer> => {
    const { authority, store, clock, log } = context;
    const { token: id, csr } = request;
    const token = isJoinTokenId(id) ? await store.find(id) : undefined;
    // The same error for a wrong proof and for an unknown token, so that callers can't find out which tokens exist.
    if (!token || !verifyJoin(authority.cluster, token.key, request)) {
      log.warn({ token: isJoinTokenId(id) ? id : undefined, known: token !== undefined }, 'join.refused');
      throw refused('the token is not known');
    }
    try {
      return await context.inTurn(async () => {
        const requested = await parseCsr(csr, authority.cluster);
        const nowMs = clock.nowMs();
        const firstUse = await store.useOf(id);
        const rejection = tokenProblem(token, firstUse, requested, nowMs);
        if (rejection) throw refused(rejection, firstUse !== undefined);
        const problem = hostProblem(token, requested, await store.hosts(), nowMs);
        if (problem) throw refused(problem);
        // Another process with the same files may have claimed the token in the meantime.
        const use = await store.claim(id, { key: requested.key, machine: requested.machine, atMs: nowMs });
        const claimProblem = tokenProblem(token, use, requested, nowMs);
        if (claimProblem) throw refused(claimProblem, true);
        const { serial, ...answer } = await issueCertificate(context, requested, csr, id);
        log.info({ machine: requested.machine, addresses: requested.addresses, token: id, serial }, 'machine.joined');
        return answer;
      });
    } catch (error) {
      if (error instanceof ZhongkuiError) log.warn({ token: id, reason: error.reason }, 'join.refused');
      throw error;
    }
  };
}

/** `used` marks a token that was already used. The joining host may itself have used it, and can then give a better explanation. */
function refused(reason: string, used = false): ZhongkuiError {
  const message = `${reason}: create a new one on the authority's host with "feitian key join-token"`;
  return new ZhongkuiError('JoinRefused', message, used ? { details: { used } } : undefined);
}
