import type { Command } from 'commander';
import { DAY_MS } from '../../../services/base/units.ts';
import { controlOf, type Host, readHost } from '../../directory/host-file.ts';
import { createHostToken, revokeHostTokens } from '../../hosts/keys/host-keys.ts';
import { type ResultWithText, resultWithText, textOf, type VerbOptions } from '../../terminal/answer.ts';
import { verb } from '../shared/verb.ts';

/** `join` has the arguments of `feitian` for another host. */
export interface Invitation {
  join: string[];
}

export function register(program: Command): void {
  verb(
    program,
    'token',
    'print the command with which more hosts can join; run it on a control host',
    'feitian token',
    'feitian token --revoke',
  )
    .option('--revoke', 'revoke all join tokens instead; hosts that have joined stay')
    .answer(token, textOf);
}

async function token({ dir, revoke }: VerbOptions & { revoke?: boolean }): Promise<ResultWithText> {
  const host = readHost(dir);
  if (!host) throw new Error(`${dir} is not the directory of a host; run this on a host that "feitian init" or "join" has set up`);
  if (!revoke) {
    const invitation = await invite(host);
    return resultWithText(describeInvitation(invitation), invitation);
  }
  assertControlHost(host);
  const revoked = await revokeHostTokens(host);
  return resultWithText(`Join tokens revoked: ${revoked}. Hosts that have joined stay; "feitian status" lists them.`, { revoked });
}

function assertControlHost(host: Host): void {
  if (!controlOf(host)) throw new Error(`only a control host makes or revokes tokens: ${host.control.map(({ name }) => name).join(', ')}`);
}

export async function invite(host: Host): Promise<Invitation> {
  assertControlHost(host);
  return { join: ['join', host.member.address, '--token', await createHostToken(host, { ttlMs: DAY_MS })] };
}

export const describeInvitation = ({ join }: Invitation): string =>
  `On each other host, as root:\n\n  feitian ${join.join(' ')}\n\nKeep the token secret: a host has every right. It works for a day, or until "feitian token --revoke"; "feitian token" makes another.`;
