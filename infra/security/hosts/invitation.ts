/** The tokens of `join` and `login`: `feitian-host.PIN.SECRET` and `feitian-login.PIN.SECRET`. The pin is the public half of the cluster key. */
import { ZhongkuiError } from '../../../services/zhongkui/contract.ts';
import type { ClusterLayout } from '../../directory/layout.ts';
import { newSecret, readClusterKey } from './cluster-key.ts';
import { type Records, readRecord, removeInvitations, writeRecord } from './records.ts';

/** The caller holds the lock of the shared keys. */
export async function createInvitation(layout: ClusterLayout, invitation: Records['invitations']): Promise<string> {
  const secret = newSecret();
  await writeRecord(layout, 'invitations', secret, invitation);
  return [invitation.user ? 'feitian-login' : 'feitian-host', (await readClusterKey(layout)).x, secret].join('.');
}

/** The caller holds the lock of the shared keys. Tokens for `login` stay. @returns how many were still valid */
export async function removeJoinTokens(layout: ClusterLayout): Promise<number> {
  return (await removeInvitations(layout, ({ user }) => !user)).filter(({ expiresAtMs }) => expiresAtMs >= Date.now()).length;
}

/** Checks the secret of a join token against the local files. Errors: JoinRefused. */
export async function assertJoinToken(layout: ClusterLayout, secret: string): Promise<void> {
  const found = await readRecord(layout, 'invitations', secret);
  if (!found || found.user || found.expiresAtMs < Date.now())
    throw new ZhongkuiError(
      'JoinRefused',
      'the token has expired, was revoked or is unknown; "feitian token" on a control host makes a new one',
    );
}

export function parseInvitation(text: string, kind: 'host' | 'login'): { pin: string; invitation: string } {
  const [, found, pin, invitation] = /^feitian-(host|login)\.([\w-]{43})\.([\w-]{24})$/.exec(text.trim()) ?? [];
  if (!pin || !invitation)
    throw new ZhongkuiError(
      'JoinRefused',
      `this is not a valid token: a valid one starts with feitian-${kind}; check that it was copied completely`,
    );
  if (found !== kind) throw new ZhongkuiError('JoinRefused', `this token is for "feitian ${found === 'host' ? 'join' : 'login'}"`);
  return { pin, invitation };
}
