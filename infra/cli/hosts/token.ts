import type { Command } from 'commander';
import { DAY_MS } from '../../../services/base/units.ts';
import { controlOf, type Host, readHost } from '../../hosts/host.ts';
import { createHostToken } from '../../hosts/keys/host-keys.ts';
import { type VerbOptions, verb } from '../shared/verb.ts';

/** `join` has the arguments of `feitian` for another host. */
export interface Invitation {
  join: string[];
}

export function register(program: Command): void {
  verb(program, 'token', 'print the command with which more hosts can join; run it on a control host', 'feitian token').answer(
    ({ dir }: VerbOptions) => {
      const host = readHost(dir);
      if (!host) throw new Error(`${dir} is not the directory of a host; run this on a host that "feitian init" or "join" has set up`);
      return invite(host);
    },
    describeInvitation,
  );
}

export async function invite(host: Host): Promise<Invitation> {
  if (!controlOf(host)) throw new Error(`only a control host makes tokens: ${host.control.map(({ name }) => name).join(', ')}`);
  return { join: ['join', host.member.address, '--token', await createHostToken(host, { ttlMs: DAY_MS })] };
}

export const describeInvitation = ({ join }: Invitation): string =>
  `On each other host, as root:\n\n  feitian ${join.join(' ')}\n\nKeep the token secret: a host has every right. It works for a day; "feitian token" makes another.`;
