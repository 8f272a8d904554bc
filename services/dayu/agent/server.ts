/**
 * Starts Dayu's agent, which runs a node's service instances and serves the RPC service `dayu-agent`. The agent starts in Tubo's process, before
 * Tubo, but joins the cluster separately. `onUse` is called when the resources reserved for the instances change.
 *
 * Registry entries in Nuwa normally vanish with their process. So that callers see no gap during a restart, `detach` gives the entries a TTL instead,
 * and the next agent makes them ephemeral again with `reclaimEntry`.
 */

import { createLogger, type Logger } from '../../base/log.ts';
import { TUBO_SERVICE } from '../../fuxi/contract.ts';
import { implement } from '../../kuafu/server.ts';
import { currentServers } from '../../nuwa/client.ts';
import { SERVICES_PATH } from '../../nuwa/contract.ts';
import { runRole } from '../../roles/client.ts';
import type { RoleConfig, TemporalConfig } from '../../roles/config-contract.ts';
import type { FirewallRules } from '../../sandbox/client.ts';
import { type DayuAgent, dayuAgentService } from '../agent-contract.ts';
import { DAYU_AGENT_SERVICE, DAYU_MASTER_SERVICE } from '../contract.ts';
import { dayuMasterService } from '../master-contract.ts';
import { Agent, type AgentOptions } from './agent.ts';
import { builtInLaunchOf } from './built-in.ts';
import { detachNodeEntry, reclaimEntry } from './detached-entries.ts';
import { followPlacements } from './follow-placements.ts';
import { createExec } from './ops/exec.ts';
import { createInstances } from './ops/instances.ts';
import { createLog, createLogs } from './ops/logs.ts';
import { servicesDirectory } from './paths.ts';
import { deleteRemovedVolumes } from './removed-volumes.ts';
import { openServiceSandbox } from './sandbox.ts';

export interface RunningAgent extends DayuAgent {
  /** Address for Kuafu calls. */
  readonly address: string;
  /** Stops the instances, which start again with the agent, then unregisters and closes. Safe to call twice. */
  stop(): Promise<void>;
  /** Like `stop`, but leaves the instances running for the next agent to adopt. */
  detach(): Promise<void>;
}

export interface AgentStartOptions extends Pick<AgentOptions, 'onUse'> {
  log?: Logger;
  /** What sandboxed services must not reach. */
  firewall?: FirewallRules;
  /** How the workers of pipelines reach Temporal in a secure cluster. */
  gate?: TemporalConfig | undefined;
}

export async function startDayuAgent(config: RoleConfig, options: AgentStartOptions = {}): Promise<RunningAgent> {
  const { cluster, node, nuwa: servers } = config;
  if (!node) throw new Error('an agent needs a node');
  const log = options.log ?? createLogger({ role: DAYU_AGENT_SERVICE, node: node.id });
  const directory = servicesDirectory(config.dataDir);
  // Tubo uses the configured port. The agent can use any port, because callers find it through Nuwa.
  const { protocol, hostname: host } = new URL(config.listen);
  const ownConfig = { ...config, listen: `${protocol}//${host}:0` };
  const { stop, leaveInstances, agent, address } = await runRole(
    ownConfig,
    { service: DAYU_AGENT_SERVICE, instance: node.id, log },
    async ({ nuwa, kuafu, openPangu, addCleanup }) => {
      const nodeInfo = {
        node: node.id,
        rack: node.rack,
        cluster,
        get nuwa(): string[] {
          return currentServers(servers);
        },
        host,
        caFile: config.caFile,
        own: process.env,
        get builtIn() {
          return builtInLaunchOf({ ...ownConfig, nuwa: currentServers(servers) }, process.env, options.gate);
        },
      };
      const { onUse } = options;
      const tuboEntry = `${SERVICES_PATH}/${TUBO_SERVICE}/${node.id}`;
      await reclaimEntry(nuwa, tuboEntry);
      const sandbox =
        config.isSecure && config.useSandbox
          ? await openServiceSandbox(config.dataDir, options.firewall ?? { closed: [] }, log)
          : undefined;
      const agent = new Agent({ directory, sandbox, nodeInfo, nuwa, pangu: await openPangu(), ...(onUse ? { onUse } : {}), log });
      await agent.start();
      let end = (): Promise<unknown> => agent.stop().then(() => sandbox?.firewall?.remove());
      const leaveInstances = (): void => {
        const detachTuboEntry = () => detachNodeEntry(nuwa, tuboEntry).catch((error) => log.warn({ error }, 'node.entry_not_left'));
        end = () => Promise.all([agent.detach(), detachTuboEntry(), sandbox?.firewall?.detach()]);
      };
      const handlers = {
        instances: createInstances(agent),
        logs: createLogs(directory),
        log: createLog(directory, agent),
        exec: createExec((...args) => agent.execContext(...args)),
      };
      return {
        implementations: [implement(dayuAgentService, handlers)],
        begin() {
          const master = kuafu.service(dayuMasterService, `nuwa://${cluster}/${DAYU_MASTER_SERVICE}/`);
          const following = followPlacements(agent, master, log);
          const deleting = deleteRemovedVolumes(directory, nuwa, log);
          addCleanup(() => Promise.all([end(), following.stop(), deleting.stop()]));
          return { agent, leaveInstances };
        },
      };
    },
  );
  return {
    node: node.id,
    address,
    deploy: (deployment, control) => agent.deploy(deployment, control),
    remove: (application, control) => agent.remove(application, control),
    observe: (application, control) => agent.observe(application, control),
    stop,
    detach() {
      leaveInstances();
      return stop();
    },
  };
}
