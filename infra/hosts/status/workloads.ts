import { type Application, DAYU_MASTER_SERVICE, isKeeperRole } from '../../../services/dayu/contract.ts';
import { dayuMasterService } from '../../../services/dayu/master-contract.ts';
import type { Workload } from '../../../services/hosts/core/requirements.ts';
import { PROBE_MS } from '../../../services/hosts/status-contract.ts';
import { DatabaseRecords, Keepers } from '../../../services/rds/client.ts';
import type { Database } from '../../../services/rds/contract.ts';
import { primaryOf } from '../../../services/rds/core/goals.ts';
import type { AgentContext } from '../agent-context.ts';

/** Which of the hosts that are `up` each database, service and guest depends on. */
export async function readWorkloads(agent: AgentContext, up: readonly string[]): Promise<Workload[]> {
  const connection = await agent.connected;
  const master = connection.kuafu.service(dayuMasterService, `nuwa://${agent.host.cluster}/${DAYU_MASTER_SERVICE}/`);
  const [{ applications }, records] = await Promise.all([
    master.applications({}, { timeoutMs: PROBE_MS, tryTimeoutMs: PROBE_MS / 2 }),
    new DatabaseRecords(connection.nuwa).list(),
  ]);
  const keepers = new Keepers(connection);
  const databases = await Promise.all(records.filter(({ state }) => state === 'open').map((database) => ofDatabase(keepers, database, up)));
  return [...databases.flat(), ...(applications as Application[]).flatMap(ofApplication)].map((each) => ({
    ...each,
    hosts: each.hosts.filter((host) => up.includes(host)),
  }));
}

async function ofDatabase(keepers: Keepers, database: Database, up: readonly string[]): Promise<Workload[]> {
  const { name, instances, nodes } = database;
  if (instances === 1) return [{ what: `the database ${name}`, hosts: nodes, needed: 1, isReplicated: false }];
  const reachable = [...(await keepers.of(database))].filter(([node]) => up.includes(node));
  const statuses = reachable.map(([, keeper]) => keeper.status({ database: name }, { timeoutMs: PROBE_MS / 2 }).catch(() => []));
  const primary = primaryOf((await Promise.all(statuses)).flat());
  // Without a primary, any instance may be the only one that has all commits.
  if (!primary) {
    const hosts = nodes.filter((node) => up.includes(node));
    return [{ what: `the database ${name}, whose primary does not answer`, hosts, needed: Math.max(1, hosts.length), isReplicated: true }];
  }
  const servers = [{ node: primary.node, isSynchronous: true }, ...(primary.standbys ?? [])];
  const rule = (what: string, among: typeof servers, needed: number): Workload => ({
    what: `${what} of the database ${name}`,
    hosts: among.map(({ node }) => node),
    needed,
    isReplicated: true,
  });
  return [
    rule(
      'all commits',
      servers.filter(({ isSynchronous }) => isSynchronous),
      1,
    ),
    ...(instances > 2 ? [rule('an instance that can confirm commits', servers, 2)] : []),
  ];
}

function ofApplication({ application, releases, placements, stopped }: Application): Workload[] {
  if (stopped) return [];
  const hostsByRole = new Map<string, string[]>();
  for (const { node, version, instances } of placements)
    for (const [name, role] of Object.entries(releases.find((each) => each.version === version)?.descriptor.roles ?? {})) {
      const [keeper, , guest] = isKeeperRole(role) ? role.command : [];
      if (keeper === 'rds' || (instances && !instances[name])) continue;
      const what = keeper === 'ecs' ? `the guest ${guest}` : `the service ${application} (${name})`;
      hostsByRole.set(what, [...(hostsByRole.get(what) ?? []), node]);
    }
  return [...hostsByRole].map(([what, hosts]) => ({ what, hosts, needed: 1, isReplicated: false }));
}
