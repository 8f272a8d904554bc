/** `feitian key create NAME --team TEAM`: sets up the team if it is new, and gives a key and an access key the team's rights. */
import { dirname, resolve } from 'node:path';
import { InvalidArgumentError } from 'commander';
import type { AccessKey, KeyOwner } from '../../../services/access-keys/contract.ts';
import { ignoreCodes, messageOf } from '../../../services/base/errors.ts';
import { shellWords } from '../../../services/base/shell-words.ts';
import { quotedName } from '../../../services/base/sql-quote.ts';
import { DAY_MS } from '../../../services/base/units.ts';
import { ensureNode } from '../../../services/nuwa/client.ts';
import { ODPS_SERVICE, odpsService } from '../../../services/odps/contract.ts';
import { isDefaultSchema, isSystemSchema } from '../../../services/odps/core/table-name.ts';
import {
  createKeyPair,
  formatCapability,
  issue,
  type KeyDirectory,
  type KeyPair,
  openIssuer,
  writeKeyFile,
} from '../../../services/zhongkui/client.ts';
import { teamPath } from '../../../services/zhongkui/owners-contract.ts';
import { type ClusterConnection, usePangu, withClusterConnection } from '../../connect/cluster.ts';
import { ossOf } from '../../connect/oss.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { memberTokenId } from '../../hosts/keys/issue-tokens.ts';
import { writeRecord } from '../../security/hosts/records.ts';
import { areKeysShared, withKeysLock } from '../../security/keys-lock.ts';
import { memberRights, teamDirectory } from '../../security/teams.ts';
import { UsageError } from '../../terminal/action.ts';
import { type ResultWithText, resultWithText } from '../../terminal/answer.ts';
import { formatTime } from '../../terminal/units.ts';
import { clientVariables, exportLines } from './client-variables.ts';
import { describeLogin, inviteUser } from './key-invite.ts';

const TTL_MS = 30 * DAY_MS;

/** Parses `--team`. The name must suit a bucket and a schema. */
export function teamName(text: string): string {
  if (!/^[a-z][a-z0-9-]{1,61}[a-z0-9]$/.test(text))
    throw new InvalidArgumentError('Expected 3 to 63 lowercase letters, digits and dashes, such as sales.');
  if (isDefaultSchema(text) || isSystemSchema(text) || text === 'ots')
    throw new InvalidArgumentError('Everybody shares the schema of this name; choose another.');
  return text;
}

interface NewMember {
  name: string;
  team: string;
  file: string;
  /** Writes the new key to `file`, or throws if that must not be replaced. */
  store(keyPair: KeyPair): Promise<unknown>;
}

export async function createMember(dir: string, keys: KeyDirectory, { name, team, file, store }: NewMember): Promise<ResultWithText> {
  const label = labelOf(name);
  if (!/^[\w.@-]{1,64}$/.test(label)) throw new UsageError(`the name of a member has 1 to 64 letters, digits and . _ @ -, unlike ${label}`);
  await openIssuer(keys);
  const canLogIn = isSharedKey(keys, name, file);
  return await withClusterConnection(dir, async (connection) => {
    const { cluster } = connection;
    await setUpTeam(connection, team);
    const keyPair = createKeyPair();
    const { fingerprint } = keyPair;
    await store(keyPair);
    const capabilities = memberRights(team, cluster.name);
    try {
      const { expiresAtMs } = await withKeysLock(keys.path, async () => {
        const id = canLogIn ? memberTokenId(fingerprint) : undefined;
        const issued = await issue(await openIssuer(keys), { id, name, holder: keyPair, capabilities, ttlMs: TTL_MS });
        await writeKeyFile(file, { keyPair, token: issued.token });
        return issued;
      });
      const variables = await createAccessKey(connection, keys, { owner: { name, key: fingerprint }, team, file });
      const login = canLogIn ? await inviteUser(dir, name) : undefined;
      const rights = capabilities.map(formatCapability);
      const lines = [
        `# ${name} is a member of ${team}, and may until ${formatTime(expiresAtMs)}:`,
        ...rights.map((each) => `#   ${each}`),
        cluster.oss
          ? `# ${canLogIn ? 'These variables are for this host.' : 'The secret is shown only this once.'}`
          : '# cluster.json names no S3 endpoint, so there is no bucket and no access key.',
        ...exportLines(variables),
        ...(login ? describeLogin(login).map((line) => `# ${line}`) : []),
      ];
      return resultWithText(lines.join('\n'), { name, fingerprint, file, team, rights, expiresAtMs, variables, login });
    } catch (cause) {
      const advice = `Make it again after: ${shellWords(['feitian', 'key', 'revoke', resolve(file)])}`;
      throw new Error(`the key of ${name} is incomplete: ${messageOf(cause)}. ${advice}`, { cause });
    }
  });
}

/** @returns all variables of the member */
export async function createAccessKey(
  connection: ClusterConnection,
  keys: KeyDirectory,
  { owner, team, file }: { owner: KeyOwner; team: string; file: string },
): Promise<Record<string, string>> {
  const { cluster } = connection;
  const request = { name: labelOf(owner.name), capabilities: memberRights(team, cluster.name) as AccessKey['capabilities'], owner };
  const pair = cluster.oss && (await ossOf(connection).createKey(request));
  if (pair && isSharedKey(keys, owner.name, file))
    await withKeysLock(keys.path, () => writeRecord(clusterLayoutOf(dirname(keys.path)), 'access-keys', owner.name, pair));
  return { FEITIAN_IDENTITY: resolve(file), ...(pair && clientVariables(cluster, pair)) };
}

/** Whether all control hosts have the key, and so can hand it to a login. */
const isSharedKey = (keys: KeyDirectory, name: string, file: string): boolean =>
  areKeysShared(keys.path) && resolve(file) === resolve(keys.fileOf(name));

const labelOf = (name: string): string => name.slice(name.indexOf('/') + 1);

/** Makes what is missing. A quota group needs no set-up. */
async function setUpTeam(connection: ClusterConnection, team: string): Promise<void> {
  const { cluster, kuafu } = connection;
  await ensureNode(connection.nuwa, teamPath(team));
  await usePangu(connection, (pangu) => pangu.mkdir(teamDirectory(team), { recursive: true }));
  if (cluster.oss) await ossOf(connection).createBucket({ bucket: team }).catch(ignoreCodes('BucketExists'));
  if (!cluster.sql) return;
  const odps = kuafu.service(odpsService, `nuwa://${cluster.name}/${ODPS_SERVICE}/`);
  for await (const _ of odps.query({ sql: `create schema if not exists ${quotedName(team)}` }));
}
