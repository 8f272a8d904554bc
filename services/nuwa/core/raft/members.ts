import type { GroupConfig, GroupMember, MemberChange, ServerId } from './types.ts';

/** Finds a server in a Raft group's configuration: the list of members, each a voter or a learner (which gets the log but does not vote). */
export function memberOf(config: GroupConfig, id: ServerId): GroupMember | undefined {
  return config.members.find((member) => member.id === id);
}

export function votersOf(config: GroupConfig): ServerId[] {
  return config.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}

/** Returns the group after changing one member (Ongaro's Raft dissertation, section 4.1), or the reason why that is not possible. */
export function applyMemberChange(config: GroupConfig, change: MemberChange): GroupConfig | string {
  const { id } = change;
  const member = memberOf(config, id);
  if (change.kind === 'add') {
    if (member) return `${id} is already a member`;
    return withMember(config, { id, address: change.address, role: 'learner' });
  }
  if (!member) return `${id} is not a member`;
  if (change.kind === 'promote') {
    if (member.role === 'voter') return `${id} is already a voter`;
    return withMember(config, { ...member, role: 'voter' });
  }
  if (change.kind === 'move') {
    if (member.address === change.address) return `${id} already has the address ${change.address}`;
    return withMember(config, { ...member, address: change.address });
  }
  if (member.role === 'voter' && votersOf(config).length === 1) return `${id} is the only voter`;
  return { members: config.members.filter((each) => each.id !== id) };
}

function withMember(config: GroupConfig, member: GroupMember): GroupConfig {
  const members = [...config.members.filter(({ id }) => id !== member.id), member];
  return { members: members.sort((a, b) => (a.id < b.id ? -1 : 1)) };
}
