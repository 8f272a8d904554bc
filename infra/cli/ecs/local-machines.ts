import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { layoutOf } from '../../cluster/layout.ts';
import { say } from '../../terminal/action.ts';

const SHUTDOWN_MS_MAX = 30_000;

/** A guest can't write once the first chunk servers have ended, so machines go before the cluster. It never fails, because a broken cluster must stop too. */
export async function shutDownMachines(dir: string): Promise<void> {
  const left = new Set(runningMachines(dir));
  if (left.size === 0) return;
  say(`shutting down these machines, which boot again after the next feitian up: ${[...left].join(', ')}`);
  const [{ inCluster }, { Keepers, Machines }] = await Promise.all([import('../../connect/cluster.ts'), import('../../../services/ecs/client.ts')]);
  await inCluster(dir, async (member) => {
    const shutDown = async (name: string): Promise<void> => {
      const keeper = await new Keepers(member).of(await new Machines(member.nuwa).get(name));
      if (await keeper?.rest({ machine: name }, { timeoutMs: SHUTDOWN_MS_MAX })) left.delete(name);
    };
    await Promise.allSettled([...left].map(shutDown));
  }).catch(() => {});
  if (left.size > 0) say(`these machines have not shut down, and may lose what they have not synced: ${[...left].join(', ')}`);
}

/** The machines on the nodes of a local cluster that is up. It reads the files of their agents, so it works while the cluster does not answer. */
function runningMachines(dir: string): string[] {
  const layout = layoutOf(dir);
  const namesIn = (path: string): string[] => (existsSync(path) ? readdirSync(path) : []);
  if (!existsSync(layout.recordFile)) return [];
  return namesIn(join(dir, 'nodes')).flatMap((node) => {
    const services = join(layout.dataOf('tubo', node), 'services');
    const isMachine = (name: string): boolean => ['state.json', 'run/machine.pid'].every((file) => existsSync(join(services, name, file)));
    return namesIn(services).flatMap((name) => (name.startsWith('ecs-') && isMachine(name) ? [name.slice('ecs-'.length)] : []));
  });
}
