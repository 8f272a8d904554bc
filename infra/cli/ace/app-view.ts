/** The table of `feitian app ls`: each web app with its version, instance counts and address. */
import { currentVersion } from '../../../services/ace/core/current-version.ts';
import { sum } from '../../../services/base/sum.ts';
import type { Instance } from '../../../services/dayu/agent-contract.ts';
import type { Application } from '../../../services/dayu/contract.ts';
import { countInstances } from '../../../services/dayu/core/instances.ts';
import { colors as pc } from '../../terminal/colors.ts';
import { renderTable } from '../../terminal/table.ts';
import { runtimeOf } from './existing-app.ts';

export interface ProcessStatus {
  wanted: number;
  healthy: number;
}

/** One row of `feitian app ls`. `wanted` and `healthy` are totals over all of the app's processes. */
export interface AppStatus extends ProcessStatus {
  app: string;
  version: string;
  runtime: string;
  /** Counts by role: `web`, and the other process types of the Procfile. */
  processes: Record<string, ProcessStatus>;
  address: string;
}

export function appStatus(application: Application, instances: readonly Instance[], address: string): AppStatus {
  const { application: app } = application;
  const version = currentVersion(application);
  const processes = countInstances(application, instances);
  const all = Object.values(processes);
  return {
    app,
    version,
    runtime: runtimeOf(application)!,
    wanted: sum(all.map(({ wanted }) => wanted)),
    healthy: sum(all.map(({ healthy }) => healthy)),
    processes,
    address,
  };
}

export function appTable(apps: readonly AppStatus[]): string {
  const columns = [
    { title: 'app' },
    { title: 'version' },
    { title: 'runtime' },
    { title: 'healthy', align: 'right', coloured: true },
    { title: 'address' },
  ] as const;
  return renderTable(
    columns,
    apps.map(({ app, version, runtime, processes, address }) => [app, version, runtime, healthyText(processes), address]),
  );
}

/** `3/3`, or `web 3/3, worker 1/1` for an app with several processes. */
function healthyText(processes: AppStatus['processes']): string {
  const entries = Object.entries(processes);
  return entries
    .map(([role, { healthy, wanted }]) => {
      const count = `${entries.length > 1 ? `${role} ` : ''}${healthy}/${wanted}`;
      return healthy < wanted ? pc.yellow(count) : count;
    })
    .join(', ');
}
