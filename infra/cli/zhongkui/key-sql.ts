import type { Command } from 'commander';
import type { AccessKey } from '../../../services/oss/contract.ts';
import { formatCapability } from '../../../services/zhongkui/client.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { ossOf } from '../../connect/oss.ts';
import { readCapability } from '../../roles/read-capability.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { verb } from '../shared/verb.ts';
import { exportLines, postgresTlsVariables } from './client-variables.ts';
import { isForAwsClients, registerList, registerRevoke } from './key-access.ts';

type Rights = AccessKey['capabilities'];

/** `feitian key sql …`: logins for SQL clients. Each is an access key: its id is the user name, and its secret the password. */
export function registerSql(key: Command): void {
  const sql = key.command('sql').description('passwords for SQL clients, such as psql and DBeaver');

  verb(
    sql,
    'create <name> [rights...]',
    'make a user for SQL clients and print its password, this once. Without rights, it may read all files, objects and tables. One that may only use oss:// and ots:// is in `key s3 list`',
    'feitian key sql create grafana',
    'feitian key sql create ann pangu://local/sales:read odps://local/tables/sales:read,write --json',
  ).answer(create, describeCredentials);

  registerList(sql, 'feitian key sql', 'SQL users', (each) => !isForAwsClients(each));
  registerRevoke(sql, 'feitian key sql', 'a user for SQL clients');
}

const describeCredentials = ({ user, password, url, rights, variables = {} }: Awaited<ReturnType<typeof create>>): string =>
  [
    `user      ${user}`,
    `password  ${password}`,
    `address   ${url}`,
    ...rights.map((each, i) => `${i === 0 ? 'rights' : '      '}    ${each}`),
    ...exportLines(variables),
  ].join('\n');

async function create(name: string, texts: string[], { dir }: VerbOptions) {
  const given = texts.map((text) => readCapability(text) as Rights[number]);
  return await withClusterConnection(dir, async (connection) => {
    const { name: cluster, sql, secure } = connection.cluster;
    const all = ['pangu', 'oss', 'odps', 'ots'].map((service): Rights[number] => ({
      resource: `${service}://${cluster}/`,
      operations: ['read'],
    }));
    const capabilities = given.length > 0 ? given : all;
    const { accessKeyId: user, secretAccessKey: password } = await ossOf(connection).createKey({ name, capabilities });
    const url = `postgresql://${user}@${sql?.address ?? 'HOST:PORT'}/feitian`;
    return {
      user,
      password,
      url,
      rights: capabilities.map(formatCapability),
      variables: secure ? postgresTlsVariables(connection.cluster) : undefined,
    };
  });
}
