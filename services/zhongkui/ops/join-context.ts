import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import type { Authority, SigningRoot } from '../certificates/authority.ts';
import type { JoinStore } from '../certificates/join-store.ts';
import { signAnswer } from '../certificates/proofs.ts';
import type { ParsedCsr } from '../certificates/request.ts';
import type { HostRecord } from '../core/admission.ts';
import type { CertificateAnswer } from '../join-contract.ts';

/** The certificate authority's state, shared by the two RPC methods that issue certificates to hosts: `join` and `renew`. */
export interface JoinContext {
  readonly authority: Authority;
  readonly store: JoinStore;
  readonly clock: Clock;
  readonly log: Logger;
  /** Serializes operations, because they read the host records and then change them. */
  inTurn<T>(work: () => Promise<T>): Promise<T>;
}

export function createJoinContext(parts: Omit<JoinContext, 'inTurn'>): JoinContext {
  let last: Promise<unknown> = Promise.resolve();
  return {
    ...parts,
    inTurn(work) {
      const turn = last.then(work);
      last = turn.catch(() => {});
      return turn;
    },
  };
}

/** Issues a certificate for a validated request, and records the host before returning it. `token`: the id of the host's join token. */
export async function issueCertificate(
  { authority, store }: JoinContext,
  request: ParsedCsr,
  csr: Uint8Array,
  token: HostRecord['token'],
): Promise<CertificateAnswer & { serial: string }> {
  const { machine, addresses, spki } = request;
  const root: SigningRoot = await authority.signing();
  const { certificate, serial, notAfterMs } = await authority.issue(root, { machine, addresses, spki });
  await store.putHost({ machine, addresses, token, serial, notAfterMs });
  const answer = { certificate, roots: (await authority.trusted()).map((each) => each.certificate) };
  return { ...answer, signature: signAnswer(authority.cluster, root.key, csr, answer), serial };
}
