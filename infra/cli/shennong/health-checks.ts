/** The checks of `feitian health`. Causes are listed before their effects, and a check that cannot run is reported as a problem too. */

import { hasCode, messageOf } from '../../../services/base/errors.ts';
import { childrenOf } from '../../../services/dayu/client.ts';
import { DAYU_MASTER_SERVICE } from '../../../services/dayu/contract.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import type { ClusterReport } from '../../../services/hosts/status-contract.ts';
import { SERVICES_PATH } from '../../../services/nuwa/contract.ts';
import { LEDGER_LIMIT_MAX } from '../../../services/pangu/repair-contract.ts';
import { EVENTS_MAX } from '../../../services/shennong/contract.ts';
import { STATES } from '../../../services/shennong/status-contract.ts';
import { coveringCapability } from '../../../services/zhongkui/client.ts';
import { ownDatabaseUrl } from '../../cluster/database-url.ts';
import { attachCluster } from '../../cluster/launch.ts';
import { type ClusterConnection, withClusterConnection } from '../../connect/cluster.ts';
import { fuxiMasterOf } from '../../connect/fuxi.ts';
import { commandIdentity } from '../../connect/identity.ts';
import { panguMasterOf } from '../../connect/pangu-master.ts';
import { shennongOf } from '../../connect/shennong.ts';
import { readStatuses } from '../../connect/statuses.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { readRestoreRecord } from '../../directory/restored-file.ts';
import { hasHandWrittenClusterFile } from '../../directory/written-by-hand.ts';
import type { HealthProblem } from '../../operations/health.ts';
import { type HostsCluster, readClusterReport } from '../../operations/hosts-cluster.ts';
import { processName } from '../../supervisor/process-run.ts';
import { pausedWork } from '../../temporal/paused-work.ts';
import { describeError, isWrappedRefusal } from '../../terminal/action.ts';
import { quantity } from '../../terminal/units.ts';
import { pausedProblems } from '../backup/paused-view.ts';
import { findMissingServices } from '../dayu/missing-services.ts';
import { allStatuses as machineStatuses } from '../ecs/status.ts';
import { scheduleProblems } from '../fuxi/schedule-health.ts';
import { allStatuses } from '../rds/status.ts';
import { abandonAfter } from '../shared/abandon.ts';
import { checkOwnPostgres } from './postgres-health.ts';
import { statusProblems } from './status-problems.ts';

const CALL_OPTIONS = { timeoutMs: 5_000 };
const HOSTS_CHECKS_MS_MAX = 8_000;
const FULL_FRACTION = 0.95;
const DAY_MS = 86_400_000;
/** A running worker polls its Temporal task queue at least once a minute. */
const POLL_MS_MAX = 90_000;

const problemWithCommand = (problem: string, command: string): HealthProblem => ({ problem, advice: `see: feitian ${command}` });

export async function findProblems(dir: string): Promise<HealthProblem[]> {
  const stopped = await checkProcesses(dir);
  return stopped.length > 0 ? stopped : await checkServices(dir, orUnknown);
}

/** The report of the control hosts, and the other checks as far as the key's rights go. */
export async function findHostsProblems(dir: string, cluster: HostsCluster): Promise<ClusterReport & { isPartial: boolean }> {
  const identity = await commandIdentity(cluster.info);
  const reporting = readClusterReport(cluster);
  const isAdmin = cluster.info && identity && coveringCapability(identity.grant.capabilities, 'admin', `dayu://${cluster.info.name}/`);
  const ifAllowed = (error: unknown): HealthProblem[] => {
    const isRefused = isWrappedRefusal(error) || hasCode(error, 'PermissionDenied', 'Unauthenticated');
    if (isAdmin || !isRefused) throw error;
    return [];
  };
  const bounded: typeof orUnknown = (what, checking) =>
    orUnknown(what, abandonAfter(HOSTS_CHECKS_MS_MAX, checking.catch(ifAllowed), reporting));
  const [report, others] = await Promise.all([reporting, identity ? checkServices(dir, bounded) : []]);
  return { ...report, isPartial: !isAdmin, problems: [...report.problems, ...others] };
}

async function checkServices(
  dir: string,
  orUnknown: (what: string, checking: Promise<HealthProblem[]>) => Promise<HealthProblem[]>,
): Promise<HealthProblem[]> {
  const checkDatabases = async (connection: ClusterConnection): Promise<HealthProblem[]> =>
    (await allStatuses(connection, dir)).flatMap(({ name, problems }) =>
      problems.map(({ problem, advice }) => ({ problem: `the database ${name}: ${problem}`, advice })),
    );
  const checkMissingServices = async (connection: ClusterConnection): Promise<HealthProblem[]> =>
    connection.cluster.router || (await childrenOf(connection.nuwa, `${SERVICES_PATH}/${DAYU_MASTER_SERVICE}`)).length > 0
      ? (await findMissingServices(connection, dir)).flatMap(({ problem, advice, isOfKeeper }) => (isOfKeeper ? [] : { problem, advice }))
      : [];
  const checkSubsystems = async (connection: ClusterConnection): Promise<HealthProblem[]> => {
    const checks = {
      Pangu: checkChunkServers,
      "Pangu's replicas": checkReplicas,
      Fuxi: checkNodes,
      services: checkMissingServices,
      'alerts and jobs': checkAlertsAndJobs,
      databases: checkDatabases,
      guests: (connection: ClusterConnection) => checkGuests(connection, dir),
    };
    return (await Promise.all(Object.entries(checks).map(([what, check]) => orUnknown(what, check(connection))))).flat();
  };
  const [workers, services, schedules, paused] = await Promise.all([
    orUnknown('Temporal', checkWorkers(dir)),
    orUnknown('Nuwa', withClusterConnection(dir, checkSubsystems)),
    orUnknown('schedules', withTemporal(dir, scheduleProblems)),
    orUnknown('paused work', checkPausedWork(dir)),
  ]);
  // Remove duplicates: a retried job that fails again has the same id.
  return [...new Map([...workers, ...services, ...schedules, ...paused].map((each) => [each.problem, each])).values()];
}

const orUnknown = (what: string, checking: Promise<HealthProblem[]>): Promise<HealthProblem[]> =>
  checking.catch((error) => {
    const problem = `the state of ${what} is unknown: ${isWrappedRefusal(error) ? describeError(error) : messageOf(error)}`;
    return [
      hasCode(error, 'PermissionDenied') ? { problem, advice: "use the administrator's key" } : problemWithCommand(problem, 'status'),
    ];
  });

async function checkProcesses(dir: string): Promise<HealthProblem[]> {
  const cluster = await attachCluster(dir);
  if (hasHandWrittenClusterFile(cluster.dir)) return [];
  try {
    const { processes } = await cluster.status();
    const postgres = processes.find(({ role }) => role === 'postgres');
    if (postgres && processes.every(({ state }) => state === 'ready'))
      return await checkOwnPostgres(await ownDatabaseUrl(cluster.dir, cluster.info), postgres.log);
    return processes
      .filter(({ state }) => state !== 'ready')
      .map(({ role, node, instance, state, log }) => ({
        problem: `${processName(role, node ?? instance)} is not ready (${state})`,
        advice: `read ${log}`,
      }));
  } catch (error) {
    if (!hasCode(error, 'NotRunning', 'LauncherHangs')) throw error;
    return [problemWithCommand(messageOf(error), 'status')];
  }
}

const checkWorkers = (dir: string): Promise<HealthProblem[]> =>
  withTemporal(dir, async ({ workflowService, options: { namespace } }) => {
    const { pollers } = await workflowService.describeTaskQueue({ namespace, taskQueue: { name: FEITIAN_QUEUE }, taskQueueType: 1 });
    const hasWorker = pollers.some(({ lastAccessTime }) => Date.now() - 1_000 * Number(lastAccessTime?.seconds ?? 0) < POLL_MS_MAX);
    return hasWorker ? [] : [{ problem: 'no worker runs, so no job goes on', advice: 'start one: feitian run worker' }];
  });

const checkPausedWork = async (dir: string): Promise<HealthProblem[]> =>
  (await readRestoreRecord(dir)) ? pausedProblems(await withTemporal(dir, pausedWork), dir) : [];

async function checkChunkServers(connection: ClusterConnection): Promise<HealthProblem[]> {
  const { servers } = await panguMasterOf(connection).space({}, CALL_OPTIONS);
  return servers.flatMap(({ node, up, disks, freeBytes, totalBytes }) => {
    if (!up) return [problemWithCommand(`the chunk server of ${node} is down`, 'fs df')];
    const bad = disks.filter(({ state }) => state !== 'healthy' && state !== 'retiring');
    const isFull = totalBytes > 0 && 1 - freeBytes / totalBytes > FULL_FRACTION;
    return [
      ...bad.map(({ path, state }) => problemWithCommand(`the disk ${path} of ${node} is ${state}`, 'fs df')),
      ...(isFull ? [problemWithCommand(`the disks of ${node} are more than ${100 * FULL_FRACTION} % full`, 'fs du')] : []),
    ];
  });
}

async function checkReplicas(connection: ClusterConnection): Promise<HealthProblem[]> {
  const master = panguMasterOf(connection);
  const kinds = ['chunkUnavailable', 'chunkDamaged', 'chunkAvailable'] as const;
  const { entries } = await master.ledger({ kinds: [...kinds], sinceMs: Date.now() - DAY_MS, limit: LEDGER_LIMIT_MAX }, CALL_OPTIONS);
  // The ledger is Pangu's log of replica events. A chunk is lost if its newest entry says so. `lacking` counts under-replicated chunks.
  const lost = [...new Map(entries.toReversed().map(({ chunk, kind }) => [chunk, kind])).values()].filter(
    (kind) => kind !== 'chunkAvailable',
  );
  const { chunks } = await master.lacking({ limit: 1 }, CALL_OPTIONS);
  return [
    ...(lost.length > 0 ? [problemWithCommand(`${quantity(lost.length, 'chunk')} became unreadable within the last day`, 'fs fsck')] : []),
    ...(chunks > 0
      ? [problemWithCommand(`replicas are missing of ${quantity(chunks, 'chunk')}, which Pangu is copying`, 'fs ledger --since 1h')]
      : []),
  ];
}

async function checkGuests(connection: ClusterConnection, dir: string): Promise<HealthProblem[]> {
  return (await machineStatuses(connection, dir)).flatMap(({ name, problems }) =>
    problems.map((problem) => problemWithCommand(`the guest ${name}: ${problem}`, `ecs status ${name}`)),
  );
}

async function checkNodes(connection: ClusterConnection): Promise<HealthProblem[]> {
  const { nodes, waiting } = await fuxiMasterOf(connection).nodes({}, CALL_OPTIONS);
  if (nodes.length === 0) return [problemWithCommand('no node runs jobs', 'status')];
  return [
    ...nodes.flatMap(({ id, problem }) => (problem ? [problemWithCommand(`${id} gets no new work: ${problem}`, 'fuxi nodes')] : [])),
    ...waiting
      .filter(({ neverFits }) => neverFits)
      .map(({ taskWorkflowId, why }) => problemWithCommand(`${taskWorkflowId} ${why}`, 'fuxi nodes')),
  ];
}

async function checkAlertsAndJobs(connection: ClusterConnection): Promise<HealthProblem[]> {
  const shennong = shennongOf(connection);
  const { events } = await shennong.firing({}, CALL_OPTIONS);
  const { jobs, unsent } = await shennong.jobTroubles({ sinceMs: Date.now() - DAY_MS, limit: EVENTS_MAX }, CALL_OPTIONS);
  return [
    ...unsent.map(({ to, error }) => problemWithCommand(`messages to ${to} can't be sent: ${error}`, 'job notify --help')),
    ...statusProblems(await readStatuses(connection, { states: STATES.filter((state) => state !== 'onTime') }), jobs),
    // `firing` leaves out the alerts that repeat these states.
    ...events.map(({ alert, summary }) => problemWithCommand(`the alert ${alert} fires: ${summary}`, 'events')),
  ];
}
