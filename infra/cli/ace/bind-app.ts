/** `feitian app bind`: puts the URL of a database or service into a variable of an app. The URL points to the router, so instances may move. */
import { hasCode, ignoreCodes, messageOf } from '../../../services/base/errors.ts';
import { connectionUrl, DatabaseRecords } from '../../../services/rds/client.ts';
import { type ClusterConnection, withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import { print, printJson } from '../../terminal/action.ts';
import { databaseLogin } from '../rds/address.ts';
import type { VerbOptions } from '../shared/verb.ts';
import { changeVariables, restartWithVariables } from './change-variables.ts';
import { appUrl, requireApp } from './existing-app.ts';

type Options = VerbOptions & { user: string; variable?: string; database?: boolean };

export async function bindApp(app: string, target: string, options: Options): Promise<void> {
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

/** Stores the database's URL as a secret, and restarts the app with it. `desired` is the release that the app should run, if any. */
async function bindDatabase(app: string, name: string, options: Options): Promise<void> {
  const { dir, json, user, variable = 'DATABASE_URL' } = options;
  const oldApp = await withClusterConnection(dir, async (connection) => {
    const found = await requireApp(connection, app);
    await dayuMasterOf(connection).configure({
      application: app,
      values: {},
      secrets: { [variable]: connectionUrl(await databaseLogin(connection, name)) },
      user,
    });
    return found;
  });
  const hadValue = variable in oldApp.configuration.values || variable in (oldApp.configuration.secrets ?? {});
  if (json) printJson({ application: app, database: name, variable });
  else print(`${app} has the address of the database ${name} in the secret ${variable}${hadValue ? ', in place of the value before' : ''}`);
  await restartWithVariables(oldApp, options).catch((error) => {
    if (!oldApp.desired) throw error;
    const advice = `${app} does not use the database ${name} yet. It will from the next push, rollback or change of a variable on`;
    throw new Error(`${messageOf(error)}\n${advice}`, { cause: error });
  });
}

/** `my-api` becomes MY_API_URL. */
function variableFor(service: string): string {
  return `${service.toUpperCase().replaceAll('-', '_')}_URL`.replace(/^(?=\d)/, '_');
}
