import type { Command } from 'commander';
import { DAY_MS } from '../../../services/base/units.ts';
import { keyDirectory } from '../../../services/zhongkui/client.ts';
import { readKeyWithToken } from '../../../services/zhongkui/keys/identity-file.ts';
import { readHost } from '../../directory/host-file.ts';
import { isRevoked } from '../../hosts/keys/maintain.ts';
import { createInvitation } from '../../security/hosts/invitation.ts';
import { withKeysLock } from '../../security/keys-lock.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { verb } from '../shared/verb.ts';
import { qualifiedName } from './keys.ts';

export function registerInvite(key: Command): void {
  verb(key, 'invite <name>', "print the command that sets up a user's computer for a cluster of hosts", 'feitian key invite ann').answer(
    async (who: string, { dir }: VerbOptions) => ({ login: await inviteUser(dir, qualifiedName(who)) }),
    ({ login }) => describeLogin(login).join('\n'),
  );
}

export const describeLogin = (login: readonly string[]): string[] => [
  "This command sets up the user's computer. It works once, within a day; keep it secret:",
  `  feitian ${login.join(' ')}`,
];

/** @returns the arguments of `feitian` for the user's computer */
export async function inviteUser(dir: string, name: string): Promise<string[]> {
  const host = readHost(dir);
  if (!host) throw new UsageError('this needs a cluster of "feitian init"; for a local one, see: feitian key export --help');
  const keys = keyDirectory(host.layout.keys);
  return await withKeysLock(keys.path, async () => {
    const { keyPair, token } = await readKeyWithToken(keys.fileOf(name));
    if (await isRevoked(keys, token)) throw new UsageError(`the key of ${name} was revoked`);
    const invitation = { expiresAtMs: Date.now() + DAY_MS, user: { name, fingerprint: keyPair.fingerprint } };
    return ['login', host.member.address, '--token', await createInvitation(host.layout, invitation)];
  });
}
