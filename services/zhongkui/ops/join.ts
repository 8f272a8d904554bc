import { provesJoin } from '../certificates/proofs.ts';
import { readRequest } from '../certificates/request.ts';
import { ZhongkuiError } from '../contract.ts';
import { hostProblem, tokenProblem } from '../core/admission.ts';
import { isTokenId } from '../core/join-token.ts';
import type { CertificateAnswer, JoinRequest } from '../join-contract.ts';
import { certify, type JoinContext } from './join-context.ts';

/**
 * Issues the first certificate of a new host in exchange for a join token. Cheap checks and the proof of the token come first. The token is claimed
 * after all other checks and before the certificate is issued. If the process crashes in between, the same key can repeat the request.
 */
export function join(context: JoinContext) {
  return async (request: JoinRequest): Promise<CertificateAnswer> => {
    const { authority, store, clock, log } = context;
    const { token: id, csr } = request;
    const token = isTokenId(id) ? await store.find(id) : undefined;
    // The same error for a wrong proof and for an unknown token, so that callers can't find out which tokens exist.
    if (!token || !provesJoin(authority.cluster, token.key, request)) {
      log.warn({ token: isTokenId(id) ? id : undefined, known: token !== undefined }, 'join.refused');
      throw refused('the token is not known');
    }
    try {
      return await context.inTurn(async () => {
        const requested = await readRequest(csr, authority.cluster);
        const nowMs = clock.nowMs();
        const known = await store.useOf(id);
        const rejection = tokenProblem(token, known, requested, nowMs);
        if (rejection) throw refused(rejection, known !== undefined);
        const problem = hostProblem(token, requested, await store.hosts(), nowMs);
        if (problem) throw refused(problem);
        // Another process with the same files may have claimed the token in the meantime.
        const use = await store.claim(id, { key: requested.key, machine: requested.machine, atMs: nowMs });
        const late = tokenProblem(token, use, requested, nowMs);
        if (late) throw refused(late, true);
        const { serial, ...answer } = await certify(context, requested, csr, id);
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
