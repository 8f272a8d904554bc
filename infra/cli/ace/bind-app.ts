/** `feitian app bind`: puts the address of a database or service into a variable of an app. It is the router's, so it survives instance moves. */
import { hasCode, messageOf, unless } from '../../../services/base/errors.ts';
import { Records } from '../../../services/rds/client.ts';
import { inCluster, type Membership } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import { print, printJson } from '../../terminal/action.ts';
import { loginOf, urlOf } from '../rds/address.ts';
import type { VerbOptions } from '../shared/verb.ts';
import { changeVariables, startWithVariables } from './change-variables.ts';
import { addressOf, existingApp } from './existing-app.ts';

type Options = VerbOptions & { user: string; variable?: string; database?: boolean };

export async function bindApp(app: string, other: string, options: Options): Promise<void> {
  const address = await inCluster(options.dir, (member) => serviceAddress(member, app, other, options));
  if (address === undefined) return await bindDatabase(app, other, options);
  await changeVariables(app, [`${options.variable ?? variableFor(other)}=${address}`], options);
}

/** @returns the address of the service `other`, or undefined if that name means a database. An app may share its database's name. */
async function serviceAddress(member: Membership, app: string, other: string, { database }: Options): Promise<string | undefined> {
  if (database) return undefined;
  const isDatabase = await new Records(member.nuwa).find(other).catch(unless('PermissionDenied'));
  if (isDatabase && other === app) return undefined;
  try {
    await dayuMasterOf(member).application({ application: other });
  } catch (error) {
    if (isDatabase && hasCode(error, 'UnknownApplication')) return undefined;
    throw error;
  }
  if (isDatabase) process.stderr.write(`feitian: ${other} is the service here; for the database of this name, add --database\n`);
  return addressOf(member.cluster, other);
}

async function bindDatabase(app: string, name: string, options: Options): Promise<void> {
  const { dir, json, user, variable = 'DATABASE_URL' } = options;
  const before = await inCluster(dir, async (member) => {
    const found = await existingApp(member, app);
    await dayuMasterOf(member).configure({
      application: app,
      values: {},
      secrets: { [variable]: urlOf(await loginOf(member, name)) },
      user,
    });
    return found;
  });
  const hadOne = variable in before.configuration.values || variable in (before.configuration.secrets ?? {});
  if (json) printJson({ application: app, database: name, variable });
  else print(`${app} has the address of the database ${name} in the secret ${variable}${hadOne ? ', in place of the value before' : ''}`);
  await startWithVariables(before, options).catch((error) => {
    if (!before.desired) throw error;
    const now = `${app} does not use the database ${name} yet. It will from the next push, rollback or change of a variable on`;
    throw new Error(`${messageOf(error)}\n${now}`, { cause: error });
  });
}

/** `my-api` becomes MY_API_URL. */
function variableFor(service: string): string {
  return `${service.toUpperCase().replaceAll('-', '_')}_URL`.replace(/^(?=\d)/, '_');
}
