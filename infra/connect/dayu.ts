/** Gives `feitian` commands clients of Dayu's master and of its agents, one on each node. */
import { hasCode, ignoreCodes, messageOf } from '../../services/base/errors.ts';
import { dayuAgentService, type Instance } from '../../services/dayu/agent-contract.ts';
import { childrenOf } from '../../services/dayu/client.ts';
import { DAYU_AGENT_SERVICE, DAYU_MASTER_SERVICE } from '../../services/dayu/contract.ts';
import { compareNames } from '../../services/dayu/core/planner.ts';
import { dayuMasterService } from '../../services/dayu/master-contract.ts';
import { NODES_PATH } from '../../services/fuxi/contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import { SERVICES_PATH } from '../../services/nuwa/contract.ts';
import { answerOn } from '../terminal/answer.ts';
import { type ClusterConnection, withClusterConnection } from './cluster.ts';

export function dayuMasterOf({ cluster, kuafu }: ClusterConnection): ServiceClient<typeof dayuMasterService> {
  return kuafu.service(dayuMasterService, `nuwa://${cluster.name}/${DAYU_MASTER_SERVICE}/`);
}

/** For `verb(…).run`: connects to the cluster, and passes the handler a client of Dayu's master. */
export const onDayu = answerOn<ServiceClient<typeof dayuMasterService>>(({ dir }, use) =>
  withClusterConnection(dir, (connection) => use(dayuMasterOf(connection))),
);

export function dayuAgentOf({ cluster, kuafu }: ClusterConnection, node: string): ServiceClient<typeof dayuAgentService> {
  return kuafu.service(dayuAgentService, `nuwa://${cluster.name}/${DAYU_AGENT_SERVICE}/${node}`);
}

/** Timeout of a call to a node's agent. Limits how long a node that is down delays the command. */
export const AGENT_TIMEOUT_MS = 3_000;

/** Instances of an application (or of all), as reported by the registered agents. `silent` lists the nodes that did not answer. */
export async function instancesOf(
  connection: ClusterConnection,
  application?: string,
): Promise<{ instances: Instance[]; silent: string[] }> {
  const { found, silent } = await askAgents(
    connection,
    async (agent) => (await agent.instances({}, { timeoutMs: AGENT_TIMEOUT_MS })).instances,
  );
  return { instances: found.filter((each) => application === undefined || each.application === application), silent };
}

/** Nodes of the cluster whose agent is not registered. Empty if the caller lacks the right to list nodes. */
export async function downNodes({ nuwa }: ClusterConnection): Promise<string[]> {
  const namesIn = async (path: string): Promise<string[]> =>
    (await childrenOf(nuwa, path)).map((child) => child.path.slice(path.length + 1));
  const lists = await Promise.all([NODES_PATH, `${SERVICES_PATH}/${DAYU_AGENT_SERVICE}`].map(namesIn)).catch(
    ignoreCodes('PermissionDenied'),
  );
  const [nodes = [], up = []] = lists ?? [];
  return nodes.filter((node) => !up.includes(node)).sort(compareNames);
}

export const warnUnreachable = (silent: readonly string[]): void =>
  void process.stderr.write(`feitian: no answer from ${silent.join(', ')}\n`);

/** Lists the instances of an application that have logs on the nodes, named as in `feitian dayu ps`. */
export async function listInstanceLogs(connection: ClusterConnection, application: string): Promise<{ node: string; instance: string }[]> {
  const { found } = await askAgents(connection, async (agent, node) =>
    (await agent.logs({ application }, { timeoutMs: AGENT_TIMEOUT_MS })).instances.map((instance) => ({ node, instance })),
  );
  return found;
}

/** Calls the agents of all nodes in parallel. `silent` lists the nodes that did not answer, with the reason. */
export async function askAgents<T>(
  connection: ClusterConnection,
  ask: (agent: ServiceClient<typeof dayuAgentService>, node: string) => Promise<T[]>,
): Promise<{ found: T[]; silent: string[] }> {
  const { children } = await connection.nuwa.list(`${SERVICES_PATH}/${DAYU_AGENT_SERVICE}`).catch((error) => {
    // Otherwise a command that follows logs would wait in silence after its key is revoked.
    if (hasCode(error, 'Unauthenticated')) throw error;
    return { children: [] };
  });
  const nodes = children.map((child) => child.path.slice(child.path.lastIndexOf('/') + 1)).sort(compareNames);
  const silent: string[] = [];
  const perNode = await Promise.all(
    nodes.map(async (node) => {
      try {
        return await ask(dayuAgentOf(connection, node), node);
      } catch (error) {
        silent.push(`${node} (${messageOf(error)})`);
        return [];
      }
    }),
  );
  return { found: perNode.flat(), silent };
}
