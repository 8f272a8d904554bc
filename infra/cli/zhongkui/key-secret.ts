/** The verbs that derive the secrets of access keys from the cluster's key. Only an administrator may read that. */
import type { Command } from 'commander';
import { ensureClusterKey, replaceClusterKey, secretOf } from '../../../services/access-keys/client.ts';
import { isUpgrading } from '../../../services/dayu/upgrade-mark.ts';
import { rewriteStoredSecrets } from '../../connect/access-keys.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { ossOf } from '../../connect/oss.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { withKeysLock } from '../../security/keys-lock.ts';
import { UsageError } from '../../terminal/action.ts';
import { type ResultWithText, resultWithText, type VerbOptions } from '../../terminal/answer.ts';
import { type NuwaOptions, withNuwa } from '../nuwa/nuwa-verb.ts';
import { verb } from '../shared/verb.ts';
import { clientVariables, exportLines } from './client-variables.ts';

export const ACCESS_KEYS = 'access-keys';

const AFTER_ROTATION = [
  'Every access key has a new secret, and keeps its id and its rights. The old secrets no longer work.',
  '  clients with an access key:               feitian key secret ID',
  '  members with a login:                     eval "$(feitian login --env)"',
  '  apps that are bound to buckets or tables: repeat their "feitian app bind"',
].join('\n');

export function registerSecret(key: Command): void {
  verb(
    key,
    'secret <accessKeyId>',
    'for the administrator: print the current secret of an access key, as variables for Temporal, psql and S3 clients',
    'feitian key secret FTABCDEFGHIJKLMNOPQR >> ann.env',
  ).answer(readSecret, ({ variables }) => exportLines(variables).join('\n'));
}

function readSecret(accessKeyId: string, { dir }: VerbOptions) {
  return withClusterConnection(dir, async (connection) => {
    const pair = { accessKeyId, secretAccessKey: secretOf(accessKeyId, await ensureClusterKey(connection.nuwa)) };
    const { works } = await ossOf(connection).checkKey(pair);
    if (!works) throw new Error(`there is no access key ${accessKeyId}, or it was revoked; see "feitian key s3 list" and "key sql list"`);
    return { ...pair, variables: clientVariables(connection.cluster, pair) };
  });
}

/** `feitian key rotate access-keys`. If it is interrupted, run it again. */
export async function rotateAccessKeys(options: NuwaOptions & { overlap?: number }): Promise<ResultWithText> {
  if (options.overlap !== undefined) throw new UsageError('the old secrets of access keys end at once, so there is no --overlap');
  const layout = clusterLayoutOf(options.dir);
  await withNuwa(options, async (nuwa) => {
    if (await isUpgrading(nuwa)) throw new Error('an upgrade is running, and its older processes would keep the old key; wait for its end');
    await withKeysLock(layout.keys, async () => rewriteStoredSecrets(layout, await replaceClusterKey(nuwa)));
  });
  return resultWithText(AFTER_ROTATION, { name: ACCESS_KEYS });
}
