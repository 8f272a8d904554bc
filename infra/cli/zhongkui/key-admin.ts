import type { Command } from 'commander';
import type { AccessKey } from '../../../services/access-keys/contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { ossOf } from '../../connect/oss.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { verb } from '../shared/verb.ts';
import { clientVariables, exportLines } from './client-variables.ts';

const SCHEMES = ['pangu', 'fuxi', 'dayu', 'nuwa', 'zhongkui', 'shennong', 'oss', 'odps', 'ots'];

export function registerAdmin(key: Command): void {
  verb(
    key,
    'admin',
    'make an access key with all rights, for Temporal clients, the Web UI, psql and S3 clients, and print its variables, this once',
    'feitian key admin > admin.env',
  ).answer(create, ({ accessKeyId, variables }) =>
    [`# This key may do everything. To end it: feitian key sql revoke ${accessKeyId}`, ...exportLines(variables)].join('\n'),
  );
}

function create({ dir }: VerbOptions): Promise<{ accessKeyId: string; variables: Record<string, string> }> {
  return withClusterConnection(dir, async (connection) => {
    const { cluster } = connection;
    const capabilities: AccessKey['capabilities'] = SCHEMES.map((scheme) => ({
      resource: `${scheme}://${cluster.name}/`,
      operations: ['read', 'write', 'run', 'admin'],
    }));
    const pair = await ossOf(connection).createKey({ name: 'admin', capabilities });
    return { accessKeyId: pair.accessKeyId, variables: clientVariables(cluster, pair) };
  });
}
