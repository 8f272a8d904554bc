import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { say } from '../../terminal/action.ts';

const SHUTDOWN_MS_MAX = 30_000;

/** For `feitian down`: shuts the guests down (the keeper's `rest`) while chunk servers still take writes. Never throws, so a broken cluster can stop. */
export async function shutDownGuests(dir: string): Promise<void> {
  const remaining = new Set(runningGuests(dir));
  if (remaining.size === 0) return;
  say(`shutting down these guests, which boot again after the next feitian up: ${[...remaining].join(', ')}`);
  const [{ withClusterConnection }, { Keepers, Guests }] = await Promise.all([
    import('../../connect/cluster.ts'),
    import('../../../services/ecs/client.ts'),
  ]);
  await withClusterConnection(dir, async (connection) => {
    const shutDown = async (name: string): Promise<void> => {
      const keeper = await new Keepers(connection).of(await new Guests(connection.nuwa).get(name));
      if (await keeper?.rest({ machine: name }, { timeoutMs: SHUTDOWN_MS_MAX })) remaining.delete(name);
    };
    await Promise.allSettled([...remaining].map(shutDown));
  }).catch(() => {});
  if (remaining.size > 0) say(`these guests have not shut down, and may lose what they have not synced: ${[...remaining].join(', ')}`);
}

/** Names of the guests that run in a local cluster. Reads the agents' files, so it works even if the cluster does not answer. */
function runningGuests(dir: string): string[] {
  const layout = clusterLayoutOf(dir);
  const namesIn = (path: string): string[] => (existsSync(path) ? readdirSync(path) : []);
  if (!existsSync(layout.recordFile)) return [];
  return namesIn(join(dir, 'nodes')).flatMap((node) => {
    const services = join(layout.dataOf('tubo', node), 'services');
    const isGuest = (name: string): boolean => ['state.json', 'run/machine.pid'].every((file) => existsSync(join(services, name, file)));
    return namesIn(services).flatMap((name) => (name.startsWith('ecs-') && isGuest(name) ? [name.slice('ecs-'.length)] : []));
  });
}
