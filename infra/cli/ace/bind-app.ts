/** `feitian app bind`: gives an app a database, a service, a bucket, a table or a secret. URLs point to the router, so instances may move. */

import { hasCode, ignoreCodes, messageOf } from '../../../services/base/errors.ts';
import { dayuBindingsService } from '../../../services/dayu/bindings-contract.ts';
import { type Application, DAYU_MASTER_SERVICE } from '../../../services/dayu/contract.ts';
import { connectionUrl, DatabaseRecords } from '../../../services/rds/client.ts';
import { bindingSchema, DATABASE_VARIABLE } from '../../../services/secrets/contract.ts';
import { type ClusterConnection, withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import { seenFromNodes } from '../../connect/from-nodes.ts';
import { print, printJson, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { databaseLogin } from '../rds/address.ts';
import { changeVariables, restartWithVariables } from './change-variables.ts';
import { appUrl, requireApp } from './existing-app.ts';

type Options = VerbOptions & { user: string; variable?: string; group?: string } & Partial<
    Record<'database' | 'bucket' | 'table' | 'secret', boolean>
  >;

export async function bindApp(app: string, target: string, options: Options): Promise<void> {
  if (options.secret) return await bindSecret(app, target, options);
  if (options.group !== undefined) throw new UsageError('--group needs --secret');
  if (options.bucket || options.table) return await bindWithAccessKey(app, options.bucket ? 'bucket' : 'table', target, options);
  const address = await withClusterConnection(options.dir, (connection) => serviceAddress(connection, app, target, options));
  if (address === undefined) return await bindDatabase(app, target, options);
  await changeVariables(app, [`${options.variable ?? variableFor(target)}=${address}`], options);
}

/** @returns the address of the service `target`, or undefined if that name means a database. An app may share its database's name. */
async function serviceAddress(
  connection: ClusterConnection,
  app: string,
  target: string,
  { database }: Options,
): Promise<string | undefined> {
  if (database) return undefined;
  const isDatabase = await new DatabaseRecords(connection.nuwa).find(target).catch(ignoreCodes('PermissionDenied'));
  if (isDatabase && target === app) return undefined;
  try {
    await dayuMasterOf(connection).application({ application: target });
  } catch (error) {
    if (isDatabase && hasCode(error, 'UnknownApplication')) return undefined;
    throw error;
  }
  if (isDatabase) process.stderr.write(`feitian: ${target} is the service here; for the database of this name, add --database\n`);
  return appUrl(connection.cluster, target);
}

/** Stores the database's URL as a secret. */
function bindDatabase(app: string, name: string, options: Options): Promise<void> {
  const { user, variable = DATABASE_VARIABLE } = options;
  return bindAndRestart(app, `the database ${name}`, options, async (connection, { configuration }) => {
    const login = await databaseLogin(connection, name);
    const secrets = { [variable]: connectionUrl({ ...login, tls: login.tls && {} }) };
    await dayuMasterOf(connection).configure({ application: app, values: {}, secrets, user });
    const hadValue = variable in configuration.values || variable in (configuration.secrets ?? {});
    return {
      text: `${app} has the address of the database ${name} in the secret ${variable}${hadValue ? ', in place of the value before' : ''}`,
      fields: { database: name, variable },
    };
  });
}

function bindWithAccessKey(app: string, kind: 'bucket' | 'table', name: string, options: Options): Promise<void> {
  const binding = { [kind]: name };
  if (!bindingSchema.safeParse(binding).success) throw new UsageError(`${name} is not the name of a ${kind}`);
  return bindAndRestart(app, `the ${kind} ${name}`, options, async (connection) => {
    const endpoints = { oss: connection.cluster.oss, ots: connection.cluster.ots };
    const { variables } = await bindingsOf(connection).bindResources({ application: app, binding, endpoints, user: options.user });
    return { text: `${app} has the ${kind} ${name} in ${variables.join(', ')}`, fields: { ...binding, variables } };
  });
}

function bindSecret(app: string, name: string, options: Options): Promise<void> {
  const { user, variable = name } = options;
  return bindAndRestart(app, `the secret ${name}`, options, async (connection) => {
    const group = options.group ?? connection.team ?? 'default';
    await bindingsOf(connection).bindSecret({ application: app, variable, group, name, user });
    return { text: `${app} has the secret ${name} of the quota group ${group} in ${variable}`, fields: { secret: name, group, variable } };
  });
}

const bindingsOf = ({ kuafu, cluster }: ClusterConnection) =>
  kuafu.service(dayuBindingsService, `nuwa://${cluster.name}/${DAYU_MASTER_SERVICE}/`);

/** Changes the app's configuration with `bind`, and restarts the app with it. `desired` is the release that the app should run, if any. */
async function bindAndRestart(
  app: string,
  what: string,
  options: Options,
  bind: (connection: ClusterConnection, before: Application) => Promise<{ text: string; fields: object }>,
): Promise<void> {
  const { before, text, fields } = await withClusterConnection(options.dir, async (connection) => {
    const found = await requireApp(connection, app);
    return { before: found, ...(await bind({ ...connection, cluster: seenFromNodes(connection.cluster) }, found)) };
  });
  if (options.json) printJson({ application: app, ...fields });
  else print(text);
  await restartWithVariables(before, options).catch((error) => {
    if (!before.desired) throw error;
    const advice = `${app} does not use ${what} yet. It will from the next push, rollback or change of a variable on`;
    throw new Error(`${messageOf(error)}\n${advice}`, { cause: error });
  });
}

/** `my-api` becomes MY_API_URL. */
function variableFor(service: string): string {
  return `${service.toUpperCase().replaceAll('-', '_')}_URL`.replace(/^(?=\d)/, '_');
}
