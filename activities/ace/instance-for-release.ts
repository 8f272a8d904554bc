import { shellLine } from '../../services/ace/core/dockerfile.ts';
import type { Application, Instance } from '../../services/dayu/contract.ts';

/**
 * Finds a healthy instance with the app's newest secrets, so that the Procfile's `release` command can run beside it. Undefined if the app has no
 * secrets. With outdated secrets, the command could change a different database than the app uses.
 */
export async function instanceForRelease(
  { application, placements, configuration }: Application,
  command: string,
  findInstances: () => Promise<readonly Instance[]>,
): Promise<Instance | undefined> {
  if (Object.keys(configuration.secrets ?? {}).length === 0) return undefined;
  const instances = await findInstances();
  const upToDateNodes = placements.filter((placement) => placement.configuration === configuration.version).map(({ node }) => node);
  const found = instances.find(({ state, node }) => state === 'healthy' && upToDateNodes.includes(node));
  if (found) return found;
  throw new Error(
    instances.length > 0
      ? `the release needs the newest variables and secrets of ${application}, which its instances get when they start anew: feitian dayu restart ${application} --wait. Then push again`
      : `the release needs the secrets of ${application}, which only its instances get, and none runs. Push once without the line "release" in the Procfile, then run: feitian dayu exec ${application} -- ${shellLine(['sh', '-c', command])}`,
  );
}
