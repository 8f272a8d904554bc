import { messageOf } from '../../base/errors.ts';
import type { ServiceHandlers } from '../../kuafu/contract.ts';
import { NuwaError, type nuwaService } from '../contract.ts';
import { memberOf } from '../core/raft/members.ts';
import type { MemberChange, ServerId } from '../core/raft/types.ts';
import type { Group } from '../group/group.ts';
import { type NuwaContext, readTree } from './context.ts';

/** The RPC handler that adds, promotes (from learner to voter), moves or removes a server of Nuwa's Raft group. */
export function changeMembers(nuwa: NuwaContext): ServiceHandlers<typeof nuwaService>['changeMembers'] {
  const { group } = nuwa;
  return async ({ kind, id, address }) => {
    const change = parseMemberChange(kind, id, address);
    if (kind === 'promote') await obtainConsent(nuwa, id);
    await group.changeMembers(change);
    return { members: [...group.status().config.members] };
  };
}

/** Asks a learner to consent to its promotion. A linearizable read first confirms that this server leads, so its configuration is current. */
async function obtainConsent(nuwa: NuwaContext, id: string): Promise<void> {
  if (nuwa.group.leader !== nuwa.group.id) return; // changeMembers will refuse with NotLeader
  await readTree(nuwa, false, () => {});
  await askConsent(nuwa.group, id);
}

const ID = /^[a-z0-9][a-z0-9-]{0,62}$/;
const ADDRESS = /^(?:tcp|tls):\/\/(\[[0-9a-fA-F:.]+\]|[^/:[\]\s]+):(\d{1,5})$/;

/** Checks the name and address, because they stay in the log of every server. */
function parseMemberChange(kind: MemberChange['kind'], id: string, address: string | undefined): MemberChange {
  if (kind === 'promote' || kind === 'remove') return { kind, id };
  if (!ID.test(id))
    throw new NuwaError('BadMembers', `${JSON.stringify(id)} is not a valid server name: use lowercase letters, digits and dashes`);
  if (!address) throw new NuwaError('BadMembers', `${kind} needs the address of ${id}`);
  const port = Number(ADDRESS.exec(address)?.[2] ?? 0);
  if (port < 1 || port > 65_535)
    throw new NuwaError('BadMembers', `${address} is not a valid server address: use tcp://host:port or tls://host:port`);
  return { kind, id, address };
}

const CONSENT_TIMEOUT_MS = 2_000;

/** Makes a learner record on disk that it may vote (core/founding.ts). Call this only on a confirmed leader. Errors: BadMembers. */
async function askConsent(group: Group, learnerId: ServerId): Promise<void> {
  const peer = group.peer(learnerId);
  if (!peer || memberOf(group.config, learnerId)?.role !== 'learner') return; // changeMembers will refuse this change
  await peer.service.consent(peer.between, { timeoutMs: CONSENT_TIMEOUT_MS }).catch((error: unknown) => {
    throw new NuwaError('BadMembers', `${learnerId} did not confirm that it will vote: ${messageOf(error)}`, { cause: error });
  });
}
