/** The steps in the life of a host's keys, for the agent and the commands. README.md has the design. */
import { join } from 'node:path';
import { ignoreCodes } from '../../../services/base/errors.ts';
import type { Admission, Applicant, Member } from '../../../services/hosts/contract.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import { openAuthority } from '../../../services/zhongkui/certificates/authority.ts';
import { createKeyPair, ensureIssuer, keyDirectory, revoke, TOKEN_TTL_MS_MAX, writeKeyFile } from '../../../services/zhongkui/client.ts';
import { ensureAccessKeys } from '../../connect/access-keys.ts';
import type { Host } from '../../directory/host-file.ts';
import type { ClusterLayout } from '../../directory/layout.ts';
import { ensurePasswordFile } from '../../directory/password-file.ts';
import { databaseUrl } from '../../postgres/on-host.ts';
import { hostClusterInfo } from '../../roles/host-endpoints.ts';
import { callControlHost } from '../../security/hosts/channel.ts';
import { clusterKeyFile, digestOf, readClusterKey } from '../../security/hosts/cluster-key.ts';
import { changeHostKeys } from '../../security/hosts/command-keys.ts';
import { readFiles, removeFiles } from '../../security/hosts/files.ts';
import { createInvitation, type HostKind, type JoinToken, parseInvitation, removeJoinTokens } from '../../security/hosts/invitation.ts';
import { ensureEnrolment } from '../../security/hosts/own-keys.ts';
import { readRecord, writeRecord } from '../../security/hosts/records.ts';
import { readReplica, writeReplica } from '../../security/hosts/replica.ts';
import { changeKeys } from '../../security/hosts/shared-keys.ts';
import type { AgentContext } from '../agent-context.ts';
import { authorityDirectory } from './issue-certificates.ts';
import { hostTokenId } from './issue-tokens.ts';
import { ensureAdmin } from './maintain.ts';

export { securityOf } from '../../security/hosts/own-keys.ts';
export { keysModule } from './module.ts';
export { refreshKeys } from './refresh.ts';

/** Replacing a host includes a check of the data that it had. */
const ENROL_MS_MAX = 90_000;

/** Creates what is missing on the first host. Restored keys stay, but the hosts and join tokens of their cluster are forgotten. */
export async function createClusterKeys(host: Host): Promise<void> {
  const { layout, cluster, member } = host;
  const found = await readReplica(layout);
  if (found?.id === member.id && found.version > 1) return;
  await removeFiles(layout.dir, ['keys/hosts', 'keys/invitations', 'keys/compute-tokens', 'machine']);
  await ensureIssuer(keyDirectory(layout.keys), cluster);
  await ensureAdmin(host);
  await openAuthority({ directory: authorityDirectory(host), cluster });
  for (const file of [layout.httpTokenFile, join(layout.keys, 'grafana-password')]) await ensurePasswordFile(file);
  await writeKeyFile(clusterKeyFile(layout), { keyPair: createKeyPair() }, { fresh: true }).catch(ignoreCodes('KeyExists'));
  const { secret } = await ensureEnrolment(layout, (await readClusterKey(layout)).x);
  await writeRecord(layout, 'hosts', member.id, { member, secretDigest: digestOf(secret) });
  await writeReplica(layout, { id: member.id, version: 1, files: await readFiles(layout.dir) });
}

/** A token with which any number of hosts can join, at any control host. */
export const createHostToken = (host: Host, { ttlMs, kind }: { ttlMs: number; kind?: HostKind }): Promise<string> =>
  changeHostKeys(host, () => createInvitation(host.layout, { expiresAtMs: Date.now() + ttlMs }, kind));

/** Takes effect at all control hosts at once, because each reads the shared keys before it admits a host. @returns the number of tokens */
export const revokeHostTokens = (host: Host, isChosen: (token: JoinToken) => boolean): Promise<number> =>
  changeHostKeys(host, () => removeJoinTokens(host.layout, isChosen));

interface Enrolling {
  layout: ClusterLayout;
  server: string;
  token: string;
  applicant: Applicant;
  /** @default host */
  kind?: HostKind;
}

/** Makes this host a member. Its secret is stored before the request, so the call can be repeated after any interruption. */
export async function enrol(options: Enrolling): Promise<Admission> {
  const { kind = 'host' } = options;
  const { pin, invitation } = parseInvitation(options.token, kind);
  return await callControlHost(options.server, pin, async (server) => {
    const { secret } = await ensureEnrolment(options.layout, pin);
    return await server[kind === 'compute' ? 'enrolCompute' : 'enrol'](
      { invitation, secret, applicant: { ...options.applicant, clockMs: Date.now() } },
      { timeoutMs: ENROL_MS_MAX },
    );
  });
}

export async function revokeHost({ layout }: Host, nuwa: NuwaClient, member: Member): Promise<void> {
  const record = await readRecord(layout, 'hosts', member.id);
  if (record?.isRemoved) return;
  await revoke(nuwa, {
    of: hostTokenId(member),
    reason: `the host ${member.name} was removed`,
    expiresAtMs: Date.now() + TOKEN_TTL_MS_MAX,
  });
  await changeKeys(layout, nuwa, async () => {
    const current = await readRecord(layout, 'hosts', member.id);
    if (current) await writeRecord(layout, 'hosts', member.id, { ...current, isRemoved: true });
  });
}

export async function ensureAdminAccessKeys({ host, connected }: AgentContext): Promise<void> {
  await changeKeys(host.layout, (await connected).nuwa, async () => {
    await ensureAdmin(host);
    await ensureAccessKeys(host.layout, { ...hostClusterInfo(host, []), postgres: { url: databaseUrl(host) } });
  });
}
