import type { Command } from 'commander';
import { pause } from '../../../services/base/pause.ts';
import type { Instance } from '../../../services/dayu/agent-contract.ts';
import { type ClusterConnection, withClusterConnection } from '../../connect/cluster.ts';
import { downNodes, instancesOf } from '../../connect/dayu.ts';
import { fuxiMasterOf } from '../../connect/fuxi.ts';
import { print, printJson } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatCount, formatTime } from '../../terminal/units.ts';
import { nodeTable } from '../fuxi/pool-view.ts';
import { verb } from '../shared/verb.ts';

/** Intervals between samples. CPU use is the difference between two samples. */
const SAMPLE_MS = { first: 1_000, next: 2_000 };
const ROWS_MAX = 10;
const CLEAR = '\x1b[H\x1b[2J';

/** `feitian top`: shows the resources of nodes, jobs and services, and refreshes on a terminal. `silent` lists nodes that did not answer. */
export function register(program: Command): void {
  verb(
    program,
    'top',
    'show what the nodes, jobs and services use; on a terminal again every 2 s, until you press Ctrl-C',
    'feitian top',
    'feitian top --once',
  )
    .option('--once', 'print it once')
    .answer(({ dir, json, once }: VerbOptions & { once?: boolean }) =>
      untilInterrupted((signal) =>
        withClusterConnection(dir, (connection) => top(connection, { json, repeats: !once && !json && process.stdout.isTTY, signal })),
      ),
    );
}

async function top(
  connection: ClusterConnection,
  { json, repeats, signal }: { json?: boolean | undefined; repeats: boolean; signal: AbortSignal },
): Promise<void> {
  let previous = { atMs: performance.now(), ...(await instancesOf(connection)) };
  for (let ms = SAMPLE_MS.first; ; ms = SAMPLE_MS.next) {
    await pause(ms, signal);
    if (signal.aborted) return;
    const master = fuxiMasterOf(connection);
    const atMs = performance.now();
    const [{ nodes }, { jobs }, now, down] = await Promise.all([
      master.nodes({}),
      master.holders({}),
      instancesOf(connection),
      downNodes(connection),
    ]);
    const services = servicesOf(previous.instances, now.instances, atMs - previous.atMs);
    const load = { nodes, jobs, services, silent: [...now.silent, ...down] };
    if (json) printJson(load);
    else print((repeats ? CLEAR : '') + formatLoad(load));
    if (!repeats) return;
    previous = { atMs, ...now };
  }
}

/** Sums up the instances by service. `cpu` is the average number of cores used since the previous sample. */
function servicesOf(previous: readonly Instance[], now: readonly Instance[], ms: number) {
  const services = new Map<string, { service: string; healthy: number; instances: number; cpu: number; restarts: number }>();
  for (const { application, role, node, pid, state, restarts, processorSeconds = 0 } of now) {
    const name = `${application} ${role}`;
    const service = services.get(name) ?? { service: name, healthy: 0, instances: 0, cpu: 0, restarts: 0 };
    services.set(name, service);
    const secondsBefore = previous.find((each) => each.node === node && each.pid === pid)?.processorSeconds ?? 0;
    service.healthy += Number(state === 'healthy');
    service.instances++;
    service.cpu += (1_000 * Math.max(0, processorSeconds - secondsBefore)) / ms;
    service.restarts += restarts;
  }
  return [...services.values()].sort((a, b) => b.cpu - a.cpu);
}

interface Load {
  nodes: Parameters<typeof nodeTable>[0];
  jobs: Awaited<ReturnType<ReturnType<typeof fuxiMasterOf>['holders']>>['jobs'];
  services: ReturnType<typeof servicesOf>;
  silent: string[];
}

function formatLoad({ nodes, jobs, services, silent }: Load): string {
  const table = (none: string, columns: Parameters<typeof renderTable>[0], rows: string[][]): string =>
    rows.length === 0
      ? none
      : renderTable(columns, rows.slice(0, ROWS_MAX)) + (rows.length > ROWS_MAX ? `\nand ${rows.length - ROWS_MAX} more` : '');
  return [
    `${formatTime(Date.now())}. Nodes and jobs: what is reserved. Services: what is measured. Jobs also get what services leave idle`,
    nodeTable(nodes) + (silent.length > 0 ? `\nno answer from ${silent.join(', ')}` : ''),
    table(
      'no job has or wants containers',
      ['job or task', 'group', right('containers'), right('cpu'), right('MiB')],
      jobs.map(({ workflowId, group, containers, wanted, cpu, memoryMiB }) => [
        workflowId,
        group,
        `${containers} of ${wanted}`,
        cpu.toFixed(2),
        formatCount(memoryMiB),
      ]),
    ),
    table(
      'no service runs',
      ['service', right('healthy'), right('cpu'), right('restarts')],
      services.map(({ service, healthy, instances, cpu, restarts }) => [
        service,
        `${healthy} of ${instances}`,
        cpu.toFixed(2),
        `${restarts}`,
      ]),
    ),
  ].join('\n\n');
}
