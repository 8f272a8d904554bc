import { currentVersion } from '../../../services/ace/core/current-version.ts';
import { messageOf } from '../../../services/base/errors.ts';
import type { Application } from '../../../services/dayu/contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { isWrappedRefusal, say } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { dayuVerb } from './dayu-verbs.ts';
import { requireApp } from './existing-app.ts';
import { rollOutApp } from './roll-out.ts';

type Options = VerbOptions & { user: string };

/**
 * Changes an app's environment variables, in the syntax of `feitian dayu configure`, and restarts it. If a running app fails with the new variables,
 * the old ones are restored. An app that has never started keeps the new ones, because it may need several changes.
 */
export async function changeVariables(app: string, changes: readonly string[], options: Options): Promise<void> {
  const { dir, json, user } = options;
  const before = await withClusterConnection(dir, (connection) => requireApp(connection, app));
  assertNoSecret(before, changes);
  await dayuVerb('configure').parseAsync([app, ...changes, '--dir', dir, '--user', user, ...(json ? ['--json'] : [])], { from: 'user' });
  if (process.exitCode) return;
  try {
    await restartWithVariables(before, options);
  } catch (error) {
    if (!before.desired) throw error;
    await restoreVariables(before, options);
    throw new Error(`${messageOf(error)}\n${app} has the variables from before again`, { cause: error });
  }
}

/** Refuses to overwrite or remove a secret like a plain variable, because the secret could not be restored if the app then fails. */
function assertNoSecret({ application, configuration }: Application, changes: readonly string[]): void {
  const name = changes.map((change) => change.replace(/=.*|-$/s, '')).find((each) => Object.hasOwn(configuration.secrets ?? {}, each));
  if (name === undefined) return;
  const advice = `To change it: feitian dayu secret set ${application} ${name}. To remove it: feitian dayu secret remove ${application} ${name}`;
  throw new Error(`${name} is a secret of ${application}, so nothing was changed. ${advice}`);
}

/** Restarts an app so that it gets its latest variables. Does nothing if the app was removed, or if the key may configure it but not run it. */
export async function restartWithVariables(app: Application, { dir, user }: Options): Promise<void> {
  if (isRemoved(app)) return;
  await withTemporal(dir, (client) => rollOutApp(client, app.application, currentVersion(app), { user })).catch((error) => {
    if (!isWrappedRefusal(error)) throw error;
    say(`feitian: the change is stored, but ${app.application} gets it only with its next rollout. ${messageOf(error.cause)}`);
  });
}

/** `desired` is the release that Dayu should keep running. `placements` are also empty after a failed first start, and when scaled to zero. */
function isRemoved({ placements, desired, rollout }: Application): boolean {
  return !desired && placements.length === 0 && rollout?.state !== 'rolledBack' && rollout?.state !== 'failed';
}

async function restoreVariables({ application, configuration }: Application, { dir, user }: Options): Promise<void> {
  await withClusterConnection(dir, async (connection) => {
    const { values: now } = (await requireApp(connection, application)).configuration;
    const changed = Object.keys({ ...configuration.values, ...now }).filter((name) => configuration.values[name] !== now[name]);
    const values = Object.fromEntries(changed.map((name) => [name, configuration.values[name] ?? null]));
    await dayuMasterOf(connection).configure({ application, values, user });
  });
}
