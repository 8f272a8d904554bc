/** Changes the membership. Every change also writes the control list at the version that was read, so of two concurrent changes one fails. */
import { randomBytes } from 'node:crypto';
import type { NuwaClient, Operation } from '../nuwa/contract.ts';
import { decode, encode, readAlive, readMembers } from './client.ts';
import { CONTROL_PATH, type ControlHost, controlHostSchema, MEMBERS_PATH, type Member, REMOVED_PATH } from './contract.ts';

export interface Membership {
  members: Member[];
  alive: Set<string>;
  control: ControlHost[];
  /** Errors: BadVersion, if the membership has changed since it was read. */
  commit(control: readonly ControlHost[], ...operations: Operation[]): Promise<void>;
  /** Errors: Conflict, in the same case. */
  assertCurrent(): Promise<unknown>;
}

export async function readMembership(nuwa: NuwaClient): Promise<Membership> {
  const node = await nuwa.get(CONTROL_PATH);
  const [members, alive] = await Promise.all([readMembers(nuwa), readAlive(nuwa)]);
  return {
    members,
    alive,
    control: controlHostSchema.array().parse(decode(node)),
    assertCurrent: () => nuwa.transact([{ kind: 'check', path: CONTROL_PATH, version: node.version }]),
    async commit(control, ...operations) {
      await nuwa.transact([{ kind: 'set', path: CONTROL_PATH, value: encode(control), version: node.version }, ...operations]);
    },
  };
}

export const newControlHost = ({ name, address }: Member): ControlHost => ({
  name,
  address,
  nuwaId: `${name}-${randomBytes(3).toString('hex')}`,
});

export const addition = (member: Member): Operation => ({
  kind: 'create',
  path: `${MEMBERS_PATH}/${member.name}`,
  value: encode(member),
  parents: true,
});

export const removal = (member: Member): Operation[] => [
  { kind: 'delete', path: `${MEMBERS_PATH}/${member.name}` },
  { kind: 'create', path: `${REMOVED_PATH}/${member.name}`, value: encode(member), parents: true },
];

/** Has the cluster take the control roles from a host whose node is empty, and then remove it. */
export async function markLeaving(nuwa: NuwaClient, name: string): Promise<void> {
  const { members, control, commit } = await readMembership(nuwa);
  const member = members.find((each) => each.name === name);
  if (member) await commit(control, { kind: 'set', path: `${MEMBERS_PATH}/${name}`, value: encode({ ...member, isLeaving: true }) });
}
