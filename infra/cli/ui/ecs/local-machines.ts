import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { layoutOf } from '../../../cluster/layout.ts';

/** The machines on the nodes of a local cluster that is up. It reads the files of their agents, so it works while the cluster does not answer. */
export function runningMachines(dir: string): string[] {
  const layout = layoutOf(dir);
  const namesIn = (path: string): string[] => (existsSync(path) ? readdirSync(path) : []);
  if (!existsSync(layout.recordFile)) return [];
  return namesIn(join(dir, 'nodes')).flatMap((node) => {
    const services = join(layout.dataOf('tubo', node), 'services');
    const isMachine = (name: string): boolean => ['state.json', 'run/machine.pid'].every((file) => existsSync(join(services, name, file)));
    return namesIn(services).flatMap((name) => (name.startsWith('ecs-') && isMachine(name) ? [name.slice('ecs-'.length)] : []));
  });
}
