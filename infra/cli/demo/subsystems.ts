import type { Screen } from './screen.ts';

/** The parts of the demo that do not always run. */
export interface DemoParts {
  hasKilledNode: boolean;
  hasShop: boolean;
  hasRollouts: boolean;
}

/** Prints which part of the demo was the work of which subsystem. */
export function showSubsystems(screen: Screen, { hasKilledNode, hasShop, hasRollouts }: DemoParts): void {
  screen.title('Who did what');
  screen.fact('Fuxi', 'ran each job as a Temporal workflow, which decides on retries and backup attempts');
  screen.fact('Pangu', `stored the files in three replicas${hasKilledNode ? ', so none was lost with the killed node' : ''}`);
  if (hasShop) screen.fact('ODPS', "kept the shop's SQL tables in Pangu, with the past versions that the undo needed");
  if (hasRollouts) screen.fact('Dayu', 'ran each rollout as a Temporal workflow, and rolled the faulty version back');
  screen.fact('Nuwa', 'elected the masters, and knew which nodes and services were up');
  screen.fact('Kuafu', 'carried the calls between the processes');
  screen.fact('Zhongkui', 'checked the rights of those calls');
  screen.fact('Shennong', 'recorded the runs, and offered the metrics for Prometheus and Grafana');
}
