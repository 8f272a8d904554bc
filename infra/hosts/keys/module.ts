/** The part of a control host's agent that hands out keys, and follows the changes of the other control hosts. */
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { systemClock } from '../../../services/base/clock.ts';
import { ignoreCodes, messageOf } from '../../../services/base/errors.ts';
import { startLoop } from '../../../services/base/loop.ts';
import { readControlHosts } from '../../../services/hosts/client.ts';
import { type Admission, type Applicant, type Member, REMOVED_PATH } from '../../../services/hosts/contract.ts';
import { hostKeysService } from '../../../services/hosts/keys-contract.ts';
import { implement } from '../../../services/kuafu/server.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import { ZhongkuiError } from '../../../services/zhongkui/contract.ts';
import { controlOf } from '../../directory/host-file.ts';
import { signProof } from '../../security/hosts/channel.ts';
import { digestOf, readClusterKey } from '../../security/hosts/cluster-key.ts';
import { ON_ALL_HOSTS, readFiles } from '../../security/hosts/files.ts';
import { assertJoinToken } from '../../security/hosts/invitation.ts';
import { readRecord, writeRecord } from '../../security/hosts/records.ts';
import { readReplica, replicaFile } from '../../security/hosts/replica.ts';
import { changeKeys, pullKeys } from '../../security/hosts/shared-keys.ts';
import type { AgentContext, AgentModule } from '../agent-context.ts';
import { admitCompute, authenticateCompute, dismissCompute, type Login } from '../compute/admit.ts';
import { issueCertificates, issueForName } from './issue-certificates.ts';
import { issueTokens } from './issue-tokens.ts';
import { answerLogin } from './login-server.ts';
import { maintainKeys } from './maintain.ts';

type HostLogin = Login & { isCompute?: boolean | undefined };
type Admit = (applicant: Applicant, agent: AgentContext) => Promise<Admission>;

const PULL_MS = 3_000;
const MAINTAIN_MS = 60_000;
/** After this time a request is answered from the local files. Nuwa may be waiting for the very host that asks. */
const NUWA_MS_MAX = 1_000;

const hasKeys = ({ host }: AgentContext): boolean => controlOf(host) !== undefined && existsSync(replicaFile(host.layout));
const refused = (reason: string): ZhongkuiError => new ZhongkuiError('JoinRefused', reason);

export const keysModule =
  (admit: Admit): AgentModule =>
  (agent) => {
    const { layout } = agent.host;
    followKeys(agent);
    return [
      implement(hostKeysService, {
        async prove({ nonce }) {
          const { member, control } = agent.host;
          if (!hasKeys(agent))
            throw refused(`${member.name} is no control host; use one of ${control.map(({ address }) => address).join(', ')}`);
          const { raw } = new X509Certificate(await readFile(layout.machine.certificateFile));
          return { signature: signProof(await readClusterKey(layout), nonce, raw), address: member.address };
        },
        enrol: (request) => enrol(agent, admit, request).catch(asRefusal),
        enrolCompute: (request) => admitCompute(agent, request).catch(asRefusal),
        depart: (login) => dismissCompute(agent, login).then(() => ({}), asRefusal),
        login: async (request) => answerLogin(agent.host, (await agent.connected).nuwa, request).catch(asRefusal),
        async replica(request) {
          const member = await authenticate(agent, request);
          const current = await askNuwa(agent, readControlHosts);
          if (!controlOf({ member, control: current ?? agent.host.control })) return { isDismissed: current !== undefined };
          const replica = (await readReplica(layout))!;
          return { isDismissed: false, ...(replica.version > request.version && { replica }) };
        },
        async renew({ holdings, ...request }) {
          const [member, { host }] = [await authenticate(agent, request), agent];
          const renewal = { ...(await issueCertificates(host, member, holdings)), ...(await issueTokens(host, member, holdings)) };
          return { renewal, files: await readFiles(layout.dir, ON_ALL_HOSTS), control: host.control };
        },
        async certifyName({ name, publicKey, ...request }) {
          await authenticate(agent, request);
          return { certificate: await issueForName(agent.host, name, publicKey) };
        },
      }),
    ];
  };

function followKeys(agent: AgentContext): void {
  let maintainAtMs = 0;
  const round = async (): Promise<void> => {
    const { nuwa } = await agent.connected;
    if (!hasKeys(agent)) return;
    if (performance.now() < maintainAtMs) return await pullKeys(agent.host.layout, nuwa);
    await changeKeys(agent.host.layout, nuwa, () => maintainKeys(agent.host));
    maintainAtMs = performance.now() + MAINTAIN_MS;
  };
  startLoop({ name: 'keys.follow', intervalMs: PULL_MS, firstMs: 0, signal: agent.signal, log: agent.log, clock: systemClock, round });
}

function askNuwa<T>(agent: AgentContext, ask: (nuwa: NuwaClient) => Promise<T>): Promise<T | undefined> {
  return Promise.race([
    agent.connected.then(({ nuwa }) => ask(nuwa)).catch(() => undefined),
    delay(NUWA_MS_MAX, undefined, { ref: false }),
  ]);
}

export function asRefusal(error: unknown): never {
  throw error instanceof ZhongkuiError ? error : refused(messageOf(error));
}

async function authenticate(agent: AgentContext, { id, secret, isCompute }: HostLogin): Promise<Member> {
  if (isCompute) return await authenticateCompute(agent, { id, secret }).catch(asRefusal);
  const { layout, member: own } = agent.host;
  if (!(await readRecord(layout, 'hosts', id))) await askNuwa(agent, (nuwa) => pullKeys(layout, nuwa));
  const record = await readRecord(layout, 'hosts', id);
  if (record?.secretDigest !== digestOf(secret)) throw refused(`${own.name} does not know this host`);
  const { member, isRemoved } = record;
  if (isRemoved || (await askNuwa(agent, (nuwa) => nuwa.get(`${REMOVED_PATH}/${member.name}`).catch(ignoreCodes('NoNode')))))
    throw new ZhongkuiError('TokenRevoked', `${member.name} was removed from the cluster`);
  return member;
}

async function enrol(
  agent: AgentContext,
  admit: Admit,
  request: { invitation: string; secret: string; applicant: Applicant },
): Promise<Admission> {
  const [{ layout }, { applicant }, secretDigest] = [agent.host, request, digestOf(request.secret)];
  const startMs = performance.now();
  const { nuwa } = await agent.connected;
  await pullKeys(layout, nuwa);
  const known = await readRecord(layout, 'hosts', applicant.id);
  if (known && (known.secretDigest !== secretDigest || known.isRemoved))
    throw refused(`this directory has joined before, as ${known.member.name}; join with an empty one`);
  if (!known) await assertJoinToken(layout, request.invitation);
  // The wait for Nuwa is no difference between the clocks.
  const admission = await admit({ ...applicant, clockMs: applicant.clockMs + performance.now() - startMs }, agent);
  await changeKeys(layout, nuwa, () => writeRecord(layout, 'hosts', applicant.id, { member: admission.member, secretDigest }));
  return admission;
}
