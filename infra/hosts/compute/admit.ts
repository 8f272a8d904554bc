/** A control host admits compute hosts, recognizes them, and lets them go. */
import { hasCode } from '../../../services/base/errors.ts';
import { computeHostPath, encode, readComputeHost, readComputeHosts, readRemoved } from '../../../services/hosts/client.ts';
import type { ComputeHost } from '../../../services/hosts/compute-contract.ts';
import type { Admission, Applicant } from '../../../services/hosts/contract.ts';
import { judgeComputeApplicant } from '../../../services/hosts/core/compute-admission.ts';
import { readMembership } from '../../../services/hosts/membership.ts';
import { ZhongkuiError } from '../../../services/zhongkui/contract.ts';
import { digestOf } from '../../security/hosts/cluster-key.ts';
import { assertJoinToken } from '../../security/hosts/invitation.ts';
import { pullKeys } from '../../security/hosts/shared-keys.ts';
import type { AgentContext } from '../agent-context.ts';
import { countChange } from './count-changes.ts';
import { forgetComputeHost } from './forget.ts';

export interface Login {
  id: string;
  secret: string;
}

/** Admissions take turns, because each would make the commit of the others fail. */
let admitting: Promise<unknown> = Promise.resolve();

export async function admitCompute(
  agent: AgentContext,
  { invitation, secret, applicant }: { invitation: string; secret: string; applicant: Applicant },
): Promise<Admission> {
  const skewMs = applicant.clockMs - Date.now();
  try {
    await pullKeys(agent.host.layout, (await agent.connected).nuwa);
    await assertJoinToken(agent.host.layout, invitation, 'compute');
    const admission = admitting.then(() => admit(agent, applicant, digestOf(secret), skewMs));
    admitting = admission.catch(() => {});
    return await admission;
  } catch (error) {
    countChange('refused');
    throw error;
  }
}

async function admit(agent: AgentContext, applicant: Applicant, secretDigest: string, skewMs: number): Promise<Admission> {
  const { nuwa } = await agent.connected;
  for (;;) {
    const { members, control, commit } = await readMembership(nuwa);
    const [removed, compute] = await Promise.all([readRemoved(nuwa), readComputeHosts(nuwa)]);
    const nowMs = Date.now();
    const verdict = judgeComputeApplicant({ ...applicant, clockMs: nowMs + skewMs }, secretDigest, { members, removed, compute, nowMs });
    if ('refusal' in verdict) throw new Error(verdict.refusal);
    const { host, isNew, replaced } = verdict;
    const { secretDigest: _, ...member } = host;
    const admission = { cluster: agent.host.cluster, member, control };
    if (!isNew) return admission;
    if (replaced && (await forgetComputeHost(nuwa, replaced))) countChange('vanished');
    try {
      await commit(control, { kind: 'create', path: computeHostPath(host.id), value: encode(host), parents: true });
    } catch (error) {
      if (hasCode(error, 'BadVersion')) continue;
      throw error;
    }
    countChange('joined');
    agent.log.info({ member }, 'compute.admitted');
    return admission;
  }
}

/** Errors: TokenRevoked, if the host is forgotten. */
export async function authenticateCompute({ connected }: AgentContext, { id, secret }: Login): Promise<ComputeHost> {
  const host = await readComputeHost((await connected).nuwa, id);
  if (host?.secretDigest !== digestOf(secret)) throw new ZhongkuiError('TokenRevoked', 'the cluster has forgotten this compute host');
  return host;
}

export async function dismissCompute(agent: AgentContext, login: Login): Promise<void> {
  const host = await authenticateCompute(agent, login);
  if (!(await forgetComputeHost((await agent.connected).nuwa, host))) return;
  countChange('left');
  agent.log.info({ host: host.name }, 'compute.left');
}
