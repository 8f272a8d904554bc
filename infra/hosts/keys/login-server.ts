/** A control host's side of `feitian login`. A login stands for one key of one user, and ends when that key is revoked or replaced. */
import { ignoreCodes } from '../../../services/base/errors.ts';
import { readMembers } from '../../../services/hosts/client.ts';
import type { LoginAnswer, LoginRequest } from '../../../services/hosts/keys-contract.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import {
  decodeToken,
  formatKeyFile,
  issue,
  type KeyDirectory,
  keyDirectory,
  openIssuer,
  readKeyFile,
  writeKeyFile,
} from '../../../services/zhongkui/client.ts';
import { ZhongkuiError } from '../../../services/zhongkui/contract.ts';
import type { KeyWithToken } from '../../../services/zhongkui/tokens/delegate.ts';
import type { Host } from '../../directory/host-file.ts';
import type { ClusterLayout } from '../../directory/layout.ts';
import { hostClusterInfo } from '../../roles/host-endpoints.ts';
import { digestOf } from '../../security/hosts/cluster-key.ts';
import { type Records, readRecord, writeRecord } from '../../security/hosts/records.ts';
import { changeKeys, pullKeys } from '../../security/hosts/shared-keys.ts';
import { issueForClient, rootsOf } from './issue-certificates.ts';
import { isTokenDue, memberTokenId, TOKEN_TTL_MS } from './issue-tokens.ts';
import { isRevoked } from './maintain.ts';
import { readOperatorCertificate } from './operator-certificate.ts';

const ADVICE = 'ask the administrator for "feitian key invite"';

export async function answerLogin(host: Host, nuwa: NuwaClient, { invitation, secret, publicKey }: LoginRequest): Promise<LoginAnswer> {
  const { layout } = host;
  const keys = keyDirectory(layout.keys);
  await pullKeys(layout, nuwa);
  if (invitation !== undefined) {
    await usableInvitation(layout, invitation, secret); // before the lock, which strangers must not hold up
    await changeKeys(layout, nuwa, async () => {
      const found = await usableInvitation(layout, invitation, secret);
      await writeRecord(layout, 'invitations', invitation, { ...found, usedBy: digestOf(secret) });
      await writeRecord(layout, 'logins', secret, found.user!);
    });
  }
  const user = await readRecord(layout, 'logins', secret);
  if (!user) throw new ZhongkuiError('TokenRevoked', `the cluster does not know this login; ${ADVICE}`);
  if (await isRenewalDue(keys, await keyOf(keys, user))) await changeKeys(layout, nuwa, () => renewMember(keys, user));
  const info = hostClusterInfo(host, await readMembers(nuwa));
  return {
    address: host.member.address,
    keyFile: formatKeyFile(await keyOf(keys, user)),
    certificate: await issueForClient(host, publicKey),
    roots: await rootsOf(host),
    operatorRoot: (await readOperatorCertificate(host))?.root,
    cluster: JSON.stringify({ ...info, sql: info.sql && { address: info.sql.address } }),
    accessKey: await readRecord(layout, 'access-keys', user.name),
  };
}

async function usableInvitation(layout: ClusterLayout, invitation: string, secret: string): Promise<Records['invitations']> {
  const found = await readRecord(layout, 'invitations', invitation);
  if (!found?.user || found.expiresAtMs < Date.now())
    throw new ZhongkuiError('JoinRefused', `the token has expired or is unknown; ${ADVICE}`);
  if (found.usedBy !== undefined && found.usedBy !== digestOf(secret))
    throw new ZhongkuiError(
      'JoinRefused',
      `the token was already used. If that was not you, have ${found.user.name} revoked; otherwise ${ADVICE}`,
    );
  return found;
}

async function keyOf(keys: KeyDirectory, { name, fingerprint }: Records['logins']): Promise<KeyWithToken> {
  const { keyPair, token } = (await readKeyFile(keys.fileOf(name)).catch(ignoreCodes('NoSuchKey'))) ?? {};
  if (keyPair?.fingerprint !== fingerprint || !token || (await isRevoked(keys, token)))
    throw new ZhongkuiError('TokenRevoked', `the key of ${name} was revoked or replaced; ${ADVICE}`);
  return { keyPair, token };
}

const isRenewalDue = async (keys: KeyDirectory, { keyPair, token }: KeyWithToken): Promise<boolean> =>
  decodeToken(token).grant.id === memberTokenId(keyPair.fingerprint) && (await isTokenDue(keys, token, []));

async function renewMember(keys: KeyDirectory, user: Records['logins']): Promise<void> {
  const key = await keyOf(keys, user);
  const record = await keys.store.get(memberTokenId(user.fingerprint));
  if (!record || !(await isRenewalDue(keys, key))) return;
  const { id, name, capabilities } = record;
  const { token } = await issue(await openIssuer(keys), { id, name, capabilities, holder: key.keyPair, ttlMs: TOKEN_TTL_MS });
  await writeKeyFile(keys.fileOf(name), { ...key, token });
}
