import { Worker } from '@temporalio/worker';
import { createDeploy } from '../../activities/dayu/deploy.ts';
import { createLeaveTubo } from '../../activities/dayu/leave-tubo.ts';
import { createObserve } from '../../activities/dayu/observe.ts';
import { createRemoveApplication } from '../../activities/dayu/remove-application.ts';
import { KeptBatches } from '../../activities/fuxi/run/kept-batches.ts';
import { createResumeBatch, createRunBatch } from '../../activities/fuxi/run/run-batch.ts';
import { withHeartbeats } from '../../activities/heartbeats.ts';
import type { NodeActivities } from '../../activities/index.ts';
import { createPrepareDatabaseNode, createRejectedDatabaseParameters } from '../../activities/rds/prepare-node.ts';
import { createLogger } from '../../services/base/log.ts';
import type { ReservedResources } from '../../services/dayu/agent/agent.ts';
import { type RunningAgent, startDayuAgent } from '../../services/dayu/agent/server.ts';
import { probeNode } from '../../services/ecs/probe-node.ts';
import { tuboQueue } from '../../services/fuxi/contract.ts';
import { NODE_GRACE_MS_MAX } from '../../services/fuxi/files-contract.ts';
import { startTubo, type Tubo } from '../../services/fuxi/tubo/server.ts';
import type { RoleConfig, RunningRole } from '../../services/roles/config-contract.ts';
import { reportNodeMetrics } from '../../services/shennong/client.ts';
import { LAST_RELEASE_NODE_LABELS } from '../last-release/release.ts';
import { databasePrograms } from '../setup/database-programs.ts';
import { clearOldLogs } from '../supervisor/limit-logs.ts';
import { connectWorker } from '../temporal/connect-worker.ts';
import { runUntilStopped } from '../temporal/run-worker.ts';
import { prepareRuntime } from '../temporal/runtime.ts';
import { traceActivities } from '../temporal/trace.ts';
import { createWorkflowPort } from '../temporal/workflow-port.ts';
import { firewallRulesOf } from './closed-addresses.ts';
import type { TuboSettings } from './tubo-role.ts';

/** Limit of concurrent activities, each a batch of attempts. Set above any node's number of containers, since FuxiMaster limits what runs here. */
const BATCHES_MAX = 2_000;

/**
 * Starts the role `tubo`: the node's agent for jobs, Dayu's agent for services, and a Temporal worker that polls the node's task queue. `stop` leaves
 * the services running for the next Tubo; `end` stops them too.
 */
export async function start(config: RoleConfig): Promise<RunningRole> {
  const { temporal, node, caFile } = config;
  if (!temporal || !node) throw new Error('role tubo needs a node and the address of Temporal');
  const log = createLogger({ role: 'tubo', node: node.id });
  const settings = (config.settings ?? {}) as Partial<TuboSettings>;
  const { gateAddress } = settings;
  const firewall = await firewallRulesOf(config, settings, log);
  const gate = gateAddress ? { address: gateAddress, namespace: temporal.namespace, tls: caFile ? { caFile } : true } : undefined;
  await prepareRuntime(log);
  const [connection, workflows] = await Promise.all([connectWorker(temporal), createWorkflowPort(temporal)]);
  // Start the Dayu agent first: it adopts the running services, and reclaims the previous Tubo's entry in Nuwa, which the new Tubo then replaces.
  let used: ReservedResources | undefined;
  let tubo: Tubo | undefined;
  let batches: KeptBatches | undefined;
  const onUse = (use: ReservedResources): void => {
    used = use;
    tubo?.leaveToServices(use);
  };
  const agent = config.isCompute ? undefined : await startDayuAgent(config, { onUse, firewall, gate });
  tubo = await startTubo(
    { ...config, labels: { ...config.labels, ...LAST_RELEASE_NODE_LABELS } },
    { workflows, firewall, onCancel: (cancelled) => batches?.expectCancellation(cancelled) },
  );
  if (used) tubo.leaveToServices(used);
  batches = new KeptBatches(tubo, workflows.isRunning);
  const activities: Partial<NodeActivities> = {
    runBatch: createRunBatch(batches),
    resumeBatch: createResumeBatch(batches),
    leaveTubo: createLeaveTubo(tubo),
    ...(agent && serviceActivities(agent, config)),
    cleanLogs: ({ olderThanMs }) => withHeartbeats(() => clearOldLogs(config.dataDir, Date.now() - olderThanMs)),
  };
  const worker = await Worker.create({
    connection,
    namespace: temporal.namespace,
    taskQueue: tuboQueue(node.id),
    activities,
    interceptors: { activity: [traceActivities] },
    identity: `tubo@${node.id}`,
    maxConcurrentActivityTaskExecutions: BATCHES_MAX,
    maxConcurrentActivityTaskPolls: 5,
    // Batches pace their own heartbeats, and one that asks for a cancellation must not be held back.
    maxHeartbeatThrottleInterval: '1 second',
    defaultHeartbeatThrottleInterval: '1 second',
    // When Tubo stops, it stops its attempts at once. The activities report that after the programs' grace periods.
    shutdownGraceTime: 0,
    shutdownForceTime: NODE_GRACE_MS_MAX + 10_000,
  });
  const running = runUntilStopped(worker, log);
  const stopReporting = reportNodeMetrics(config);

  let stopped: Promise<void> | undefined;
  const stopPrograms = async (): Promise<void> => {
    if (worker.getState() === 'RUNNING') worker.shutdown();
    await tubo.stopAttempts();
  };
  const stop = async (agentStopped: Promise<void> | undefined): Promise<void> => {
    // Services may need time to stop, independently of the worker.
    await Promise.all([stopPrograms(), running, agentStopped]);
    await tubo.stop();
    stopReporting();
    await workflows.close();
    await connection.close();
  };
  return {
    address: tubo.address,
    stopPrograms,
    stop: () => (stopped ??= stop(agent?.detach())),
    end: () => (stopped ??= stop(agent?.stop())),
  };
}

/** The activities for services, databases and guests, which a compute host lacks. */
function serviceActivities(
  agent: RunningAgent,
  { isSecure }: RoleConfig,
): Omit<NodeActivities, 'runBatch' | 'resumeBatch' | 'leaveTubo' | 'cleanLogs'> {
  const programs = databasePrograms(agent.node, { tls: isSecure });
  return {
    deploy: createDeploy(agent),
    removeApplication: createRemoveApplication(agent),
    observe: createObserve(agent),
    prepareDatabaseNode: createPrepareDatabaseNode(programs),
    rejectedDatabaseParameters: createRejectedDatabaseParameters(programs),
    probeMachineNode: probeNode,
  };
}
