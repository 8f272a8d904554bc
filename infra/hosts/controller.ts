/** Carries out the decisions of services/hosts/core/control.ts, and revokes the keys of removed hosts. The first control host that is up does this. */
import { systemClock } from '../../services/base/clock.ts';
import { messageOf } from '../../services/base/errors.ts';
import { startLoop } from '../../services/base/loop.ts';
import { nuwaAddress, readRemoved } from '../../services/hosts/client.ts';
import type { ControlHost } from '../../services/hosts/contract.ts';
import { type ControlStep, controlSteps } from '../../services/hosts/core/control.ts';
import { type Membership, newControlHost, readMembership, removal } from '../../services/hosts/membership.ts';
import { callNuwaLeader, type NuwaServerClient } from '../connect/nuwa-group.ts';
import { controlOf } from '../directory/host-file.ts';
import { callPatroni, readPostgresGroup } from '../postgres/group.ts';
import type { AgentContext, AgentModule } from './agent-context.ts';
import { revokeHost } from './keys/host-keys.ts';

const ROUND_MS = 3_000;
const SWITCHOVER_MS_MAX = 30_000;

export const controllerModule: AgentModule = (agent) => {
  const { log, signal } = agent;
  let downSinceMs = new Map<string, number>();
  const revoked = new Set<string>();

  const round = async (): Promise<number> => {
    const { nuwa } = await agent.connected;
    if (!controlOf(agent.host) || agent.host.isFounding) return ROUND_MS;
    const membership = await readMembership(nuwa);
    const { members, alive, control } = membership;
    const nowMs = performance.now();
    downSinceMs = new Map(members.filter(({ name }) => !alive.has(name)).map(({ name }) => [name, downSinceMs.get(name) ?? nowMs]));
    if (control.find(({ name }) => alive.has(name))?.name !== agent.host.member.name) return ROUND_MS;

    const { members: group } = await onLeader(agent, (leader) => leader.status({}));
    const downMs = new Map([...downSinceMs].map(([name, sinceMs]) => [name, nowMs - sinceMs]));
    for (const step of controlSteps({ members, downMs, control, group })) {
      try {
        await take(agent, membership, step);
        log.info({ step }, 'control.changed');
        return 0;
      } catch (error) {
        log.info({ step, reason: messageOf(error) }, 'control.postponed');
      }
    }
    for (const member of await readRemoved(nuwa)) {
      // A host that is up needs its keys to learn of its removal, and to stop in good order.
      if (alive.has(member.name) || revoked.has(member.name)) continue;
      await revokeHost(agent.host, nuwa, member);
      revoked.add(member.name);
    }
    return ROUND_MS;
  };
  startLoop({ name: 'control.round', intervalMs: ROUND_MS, signal, clock: systemClock, log, round });
  return [];
};

async function onLeader<T>(agent: AgentContext, call: (leader: NuwaServerClient) => Promise<T>): Promise<T> {
  return await callNuwaLeader((await agent.connected).kuafu, agent.host.control.map(nuwaAddress), call);
}

/**
 * Rejects until the database can do without a host. One that is up stays until its successor has a copy, and hands over the primary while it is still
 * a member, because afterwards the firewall keeps its Patroni from Nuwa.
 */
async function freeFromDatabase(
  { host, connected }: AgentContext,
  { control, alive, members }: Membership,
  { name }: ControlHost,
): Promise<void> {
  const { primary, members: instances } = await readPostgresGroup({ ...host, control }, (await connected).nuwa);
  if (primary === undefined) throw new Error('no primary of Postgres answers');
  const staying = members.filter((each) => each.name !== name && !each.isLeaving && alive.has(each.name)).map((each) => each.name);
  const standbys = instances.filter((each) => each.name !== primary && staying.includes(each.name));
  const behind = standbys.find(({ isSynchronous }) => !isSynchronous);
  if (behind && alive.has(name)) throw new Error(`the standby on ${behind.name} has not caught up`);
  if (primary !== name) return;
  const candidate = standbys.find(({ isSynchronous }) => isSynchronous)?.name;
  if (!candidate) throw new Error('no standby can take over');
  await callPatroni(host, 'POST', '/switchover', { leader: name, candidate }, SWITCHOVER_MS_MAX);
  throw new Error(`the primary is moving to ${candidate}`);
}

async function take(agent: AgentContext, membership: Membership, step: ControlStep): Promise<void> {
  const { control, commit, assertCurrent } = membership;
  const changeGroup = async (change: Parameters<NuwaServerClient['changeMembers']>[0]): Promise<void> => {
    await assertCurrent();
    await onLeader(agent, (leader) => leader.changeMembers(change));
  };
  if ((step.kind === 'dismiss' || step.kind === 'removeServer') && step.host) await freeFromDatabase(agent, membership, step.host);
  switch (step.kind) {
    case 'appoint':
      return await commit([...control, newControlHost(step.member)]);
    case 'dismiss':
      return await commit(control.filter((host) => host !== step.host));
    case 'addServer':
      return await changeGroup({ kind: 'add', id: step.host.nuwaId, address: nuwaAddress(step.host) });
    case 'promoteServer':
      return await changeGroup({ kind: 'promote', id: step.id });
    case 'removeServer':
      return await changeGroup({ kind: 'remove', id: step.id });
    case 'removeMember':
      return await commit(control, ...removal(step.member));
  }
}
