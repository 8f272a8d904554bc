/** Looks up web apps for the `feitian app` commands. An app is a Dayu service whose descriptor names a runtime, such as Node or Python. */

import { APP_ROLE, RUNTIME_VARIABLE } from '../../../services/ace/contract.ts';
import { ignoreCodes } from '../../../services/base/errors.ts';
import type { Application } from '../../../services/dayu/contract.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';

/** The app's URL at the router, for users and for other apps. */
export function appUrl({ router }: ClusterInfo, app: string): string {
  if (!router) throw new Error('this cluster has no router, so apps have no address; start one with: feitian run router');
  return `${router.tls ? 'https' : 'http'}://${app}.localhost:${router.http.slice(router.http.lastIndexOf(':') + 1)}`;
}

/** The app's runtime; undefined for a service that is not an app. */
export function runtimeOf({ releases }: Application): string | undefined {
  return releases[0]?.descriptor.roles[APP_ROLE]?.environment[RUNTIME_VARIABLE];
}

/** Returns undefined if no service has this name. Throws for a service that `feitian app push` did not create. */
export async function findApp(connection: ClusterConnection, app: string): Promise<Application | undefined> {
  const found = await dayuMasterOf(connection).application({ application: app }).catch(ignoreCodes('UnknownApplication'));
  if (!found || runtimeOf(found) !== undefined) return found;
  throw new Error(`${app} is a service that was not made by \`feitian app push\`; see it with: feitian dayu status ${app}`);
}

export async function requireApp(connection: ClusterConnection, app: string): Promise<Application> {
  const found = await findApp(connection, app);
  if (!found) throw new Error(`there is no app ${app}; see them with: feitian app ls`);
  return found;
}
