import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { readClusterFile } from '../../connect/cluster.ts';
import { findAnyCluster, loginDirectory } from '../../directory/find-cluster.ts';
import { blockedForUsers } from '../../hosts/network/blocked-for-users.ts';
import { expiryWarning, logIn, refreshLogin } from '../../security/hosts/login.ts';
import { say, UsageError } from '../../terminal/action.ts';
import { type ResultWithText, resultWithText, textOf, type VerbOptions } from '../../terminal/answer.ts';
import { DIRECTORY_DEFAULT, verbWithDirectory } from '../shared/verb.ts';
import { clientVariables, exportLines } from './client-variables.ts';

export function register(program: Command): void {
  verbWithDirectory(
    program,
    'login [control-host]',
    'set up this computer to use a cluster of hosts; without an address, refresh and show the login',
    ['feitian login 10.0.0.1 --token TOKEN', 'feitian login --env > ann.env'],
    '~/.config/feitian/login',
    loginDirectory(),
  )
    .addOption(new Option('--token <token>', 'from "feitian key create --team" or "feitian key invite"').env('FEITIAN_LOGIN_TOKEN'))
    .option('--env', 'print the variables for Temporal, psql and S3 clients')
    .answer(login, textOf);
}

async function login(server: string | undefined, options: VerbOptions & { token?: string; env?: boolean }): Promise<ResultWithText> {
  const [dir, { token, env }] = [resolve(options.dir), options];
  if (server && !/^[\w.-]+$/.test(server)) throw new UsageError('give the address or name of a control host, without a port');
  if (server && !token) throw new UsageError('give --token; "feitian key invite NAME" on a control host prints the whole command');
  if (!server && token && !process.env.FEITIAN_LOGIN_TOKEN) throw new UsageError('give the address of a control host');
  const current = server ? await logIn(dir, server, token!) : await refreshLogin(dir);
  const [{ name, hosts, expiresAtMs, accessKey }, cluster, warning] = [current, await readClusterFile(dir), expiryWarning(current)];
  if (warning) say(`feitian: ${warning}`);
  const blocked = server && (await blockedForUsers(hosts[0]!));
  if (blocked) say(`feitian: ${blocked}`);
  if (env) {
    if (!accessKey)
      throw new Error(`${name} is no member of a team; make an access key with "feitian key s3 create", "key sql create" or "key admin"`);
    const variables = clientVariables(cluster, accessKey);
    return resultWithText(exportLines(variables).join('\n'), { variables });
  }
  const isFound = resolve(process.env.FEITIAN_DIR || findAnyCluster(DIRECTORY_DEFAULT)) === dir;
  const lines = [
    `You are ${name} in the cluster ${cluster.name}, at ${hosts.join(', ')}.`,
    ...(isFound ? [] : [`Commands use this login after: ${exportLines({ FEITIAN_DIR: dir })}`]),
    ...(accessKey ? ['For temporal, psql and aws: eval "$(feitian login --env)"'] : []),
  ];
  return resultWithText(lines.join('\n'), { name, cluster: cluster.name, hosts, expiresAtMs, dir });
}
