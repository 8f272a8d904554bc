/**
 * Decides which hosts run the control roles, and keeps Nuwa's group equal to them. It goes one step at a time, from what is stored, so any control
 * host can continue after another. A host leaves Nuwa's group before it leaves the list, because it stops its server when it leaves the list.
 */
import type { ControlHost, Member } from '../contract.ts';

/** Longer than most reboots, because a new control host must copy the database. */
export const REPLACE_AFTER_MS = 5 * 60_000;

export const controlHostsWanted = (hosts: number): number => (hosts >= 20 ? 5 : 3);

export interface ControlFacts {
  members: readonly Member[];
  /** For how long each host has been down. Those that are up have no entry. */
  downMs: ReadonlyMap<string, number>;
  control: readonly ControlHost[];
  group: readonly { id: string; role: 'voter' | 'learner' }[];
}

export type ControlStep =
  | { kind: 'appoint'; member: Member }
  | { kind: 'dismiss'; host: ControlHost }
  | { kind: 'addServer'; host: ControlHost }
  | { kind: 'promoteServer'; id: string }
  /** `host` is set if the server's host is still on the list. */
  | { kind: 'removeServer'; id: string; host?: ControlHost }
  | { kind: 'removeMember'; member: Member };

/** The steps that are due, the most urgent first. Take the first that succeeds, and then ask again. */
export function controlSteps({ members, downMs, control, group }: ControlFacts): ControlStep[] {
  const isUp = ({ name }: { name: string }): boolean => !downMs.has(name);
  const isControl = (member: Member): boolean => control.some(({ name }) => name === member.name);
  const roleOf = ({ nuwaId }: ControlHost) => group.find(({ id }) => id === nuwaId)?.role;
  const staying = members.filter(({ isLeaving }) => !isLeaving);
  const racks = staying.filter((member) => isControl(member) && isUp(member)).map(({ rack }) => rack);
  const [spare] = staying
    .filter((member) => isUp(member) && !isControl(member))
    .sort((a, b) => Number(racks.includes(a.rack)) - Number(racks.includes(b.rack)) || a.joinedAtMs - b.joinedAtMs);
  const outgoing = control.filter(
    ({ name }) => !staying.some((member) => member.name === name) || (spare && (downMs.get(name) ?? 0) >= REPLACE_AFTER_MS),
  );
  const keptUp = control.filter((host) => isUp(host) && !outgoing.includes(host));

  const steps: ControlStep[] = [];
  for (const { id } of group) if (!control.some(({ nuwaId }) => nuwaId === id)) steps.push({ kind: 'removeServer', id });
  // A host that is up gives way only when its successor votes.
  const isShort = spare !== undefined && control.length - outgoing.filter(isUp).length < controlHostsWanted(staying.length);
  const isSettled = !isShort && keptUp.length > 0 && keptUp.every((host) => roleOf(host) === 'voter');
  for (const host of outgoing)
    if (!roleOf(host)) steps.push({ kind: 'dismiss', host });
    else if (!isUp(host) || isSettled) steps.push({ kind: 'removeServer', id: host.nuwaId, host });
  if (isShort) steps.push({ kind: 'appoint', member: spare });
  for (const host of keptUp) if (!roleOf(host)) steps.push({ kind: 'addServer', host });
  // Two voters would stop at the loss of either, so the second server gets its vote with the third.
  if (keptUp.filter(roleOf).length >= 3 || outgoing.some(isUp))
    for (const host of keptUp) if (roleOf(host) === 'learner') steps.push({ kind: 'promoteServer', id: host.nuwaId });
  for (const member of members) if (member.isLeaving && !isControl(member)) steps.push({ kind: 'removeMember', member });
  return steps;
}
