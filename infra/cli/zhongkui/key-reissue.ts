import { join } from 'node:path';
import type { Command } from 'commander';
import { decodeToken, keyDirectory, readKeyFile, teamOf } from '../../../services/zhongkui/client.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { verb } from '../shared/verb.ts';
import { exportLines } from './client-variables.ts';
import { grantAccessKey } from './grant-access-key.ts';
import { createAccessKey } from './key-team.ts';
import { keyFileOf } from './keys.ts';

export function registerReissue(key: Command): void {
  verb(
    key,
    'reissue <who>',
    "replace a member's revoked access key, and print the variables again",
    'feitian key reissue ann > ann.env',
  ).answer(reissue, ({ variables }) => exportLines(variables).join('\n'));
}

async function reissue(who: string, { dir }: VerbOptions): Promise<{ variables: Record<string, string> }> {
  const keys = keyDirectory(join(dir, 'keys'));
  const file = keyFileOf(keys, who);
  const { token } = await readKeyFile(file);
  // The issuer's own record, because a member can edit her key file.
  const issued = token === undefined ? undefined : await keys.store.get(decodeToken(token).grant.id);
  const team = issued && teamOf(issued.capabilities);
  if (!issued || !team || issued.revoked || (await keys.store.get(issued.holder))?.revoked)
    throw new UsageError(`${who} is not a member of a team, or was revoked; see: feitian key create --help`);
  const owner = { name: issued.name, key: issued.holder };
  const grant = (): Promise<string | undefined> => grantAccessKey(dir, owner, issued.capabilities, issued.expiresAtMs);
  const existing = await grant();
  if (existing)
    throw new Error(
      `${owner.name} has an access key. Revoke it first, which ends the work that was started with it: feitian key sql revoke ${existing}`,
    );
  const variables = await withClusterConnection(dir, (connection) => createAccessKey(connection, keys, { owner, team, file }));
  await grant();
  return { variables };
}
