/** A problem that `feitian health` reports. Causes are listed before their effects, and a check that fails is a problem too. */
import { hasCode, messageOf } from '../../../services/base/errors.ts';
import { shellWords } from '../../../services/base/shell-words.ts';
import { childrenOf } from '../../../services/dayu/client.ts';
import { DAYU_MASTER_SERVICE } from '../../../services/dayu/contract.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { SERVICES_PATH } from '../../../services/nuwa/contract.ts';
import { LEDGER_LIMIT_MAX } from '../../../services/pangu/healing-contract.ts';
import { EVENTS_MAX } from '../../../services/shennong/contract.ts';
import { readRestored } from '../../backup/restored-file.ts';
import { attachCluster } from '../../cluster/launch.ts';
import { processName } from '../../cluster/process-run.ts';
import { isWrittenByHand } from '../../cluster/written-by-hand.ts';
import { pausedWork } from '../../temporal/paused-work.ts';
import { inCluster, type Membership } from '../../connect/cluster.ts';
import { allStatuses as machineStatuses } from '../ecs/status.ts';
import { fuxiMasterOf } from '../fuxi/pool-view.ts';
import { findMissingServices } from '../dayu/missing-services.ts';
import { panguMasterOf } from '../../connect/pangu-master.ts';
import { pausedProblems } from '../backup/paused-view.ts';
import { ofOwnPostgres } from './postgres-health.ts';
import { allStatuses } from '../rds/status.ts';
import { scheduleProblems } from '../fuxi/schedule-health.ts';
import { shennongOf } from '../../connect/shennong.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { quantity } from '../../terminal/units.ts';

export interface HealthProblem {
  problem: string;
  advice: string;
}

const SOON = { timeoutMs: 5_000 };
const FULL_SHARE = 0.95;
const DAY_MS = 86_400_000;
/** A running worker polls its Temporal task queue at least once a minute. */
const POLL_MS_MAX = 90_000;

const see = (problem: string, command: string): HealthProblem => ({ problem, advice: `see: feitian ${command}` });

export async function findProblems(dir: string): Promise<HealthProblem[]> {
  const stopped = await ofProcesses(dir);
  if (stopped.length > 0) return stopped;
  const ofDatabases = async (member: Membership): Promise<HealthProblem[]> =>
    (await allStatuses(member, dir)).flatMap(({ name, problems }) =>
      problems.map(({ problem, advice }) => ({ problem: `the database ${name}: ${problem}`, advice })),
    );
  const ofMissing = async (member: Membership): Promise<HealthProblem[]> =>
    member.cluster.router || (await childrenOf(member.nuwa, `${SERVICES_PATH}/${DAYU_MASTER_SERVICE}`)).length > 0
      ? (await findMissingServices(member, dir)).flatMap(({ problem, advice, isOfKeeper }) => (isOfKeeper ? [] : { problem, advice }))
      : [];
  const ofServices = async (member: Membership): Promise<HealthProblem[]> => {
    const checks = {
      Pangu: ofFiles,
      "Pangu's replicas": ofReplicas,
      Fuxi: ofNodes,
      services: ofMissing,
      'alerts and jobs': ofWork,
      databases: ofDatabases,
      guests: (member: Membership) => ofMachines(member, dir),
    };
    return (await Promise.all(Object.entries(checks).map(([what, check]) => orUnknown(what, check(member))))).flat();
  };
  const [workers, services, schedules, paused] = await Promise.all([
    orUnknown('Temporal', ofWorkers(dir)),
    orUnknown('Nuwa', inCluster(dir, ofServices)),
    orUnknown('schedules', withTemporal(dir, scheduleProblems)),
    orUnknown('paused work', ofPaused(dir)),
  ]);
  // Remove duplicates: a retried job that fails again has the same id.
  return [...new Map([...workers, ...services, ...schedules, ...paused].map((each) => [each.problem, each])).values()];
}

const orUnknown = (what: string, checking: Promise<HealthProblem[]>): Promise<HealthProblem[]> =>
  checking.catch((error) => {
    const problem = `the state of ${what} is unknown: ${messageOf(error)}`;
    return [hasCode(error, 'PermissionDenied') ? { problem, advice: "use the administrator's key" } : see(problem, 'status')];
  });

async function ofProcesses(dir: string): Promise<HealthProblem[]> {
  const cluster = await attachCluster(dir);
  if (isWrittenByHand(cluster.dir)) return [];
  try {
    const { processes } = await cluster.status();
    const postgres = processes.find(({ role }) => role === 'postgres');
    if (postgres && processes.every(({ state }) => state === 'ready')) return await ofOwnPostgres(cluster.info.postgres.url, postgres.log);
    return processes
      .filter(({ state }) => state !== 'ready')
      .map(({ role, node, instance, state, log }) => ({
        problem: `${processName(role, node ?? instance)} is not ready (${state})`,
        advice: `read ${log}`,
      }));
  } catch (error) {
    if (!hasCode(error, 'NotRunning', 'LauncherHangs')) throw error;
    return [see(messageOf(error), 'status')];
  }
}

const ofWorkers = (dir: string): Promise<HealthProblem[]> =>
  withTemporal(dir, async ({ workflowService, options: { namespace } }) => {
    const { pollers } = await workflowService.describeTaskQueue({ namespace, taskQueue: { name: FEITIAN_QUEUE }, taskQueueType: 1 });
    const isThere = pollers.some(({ lastAccessTime }) => Date.now() - 1_000 * Number(lastAccessTime?.seconds ?? 0) < POLL_MS_MAX);
    return isThere ? [] : [{ problem: 'no worker runs, so no job goes on', advice: 'start one: feitian run worker' }];
  });

const ofPaused = async (dir: string): Promise<HealthProblem[]> =>
  (await readRestored(dir)) ? pausedProblems(await withTemporal(dir, pausedWork), dir) : [];

async function ofFiles(member: Membership): Promise<HealthProblem[]> {
  const { servers } = await panguMasterOf(member).space({}, SOON);
  return servers.flatMap(({ node, up, disks, freeBytes, totalBytes }) => {
    if (!up) return [see(`the chunk server of ${node} is down`, 'fs df')];
    const bad = disks.filter(({ state }) => state !== 'healthy' && state !== 'retiring');
    const isFull = totalBytes > 0 && 1 - freeBytes / totalBytes > FULL_SHARE;
    return [
      ...bad.map(({ path, state }) => see(`the disk ${path} of ${node} is ${state}`, 'fs df')),
      ...(isFull ? [see(`the disks of ${node} are more than ${100 * FULL_SHARE} % full`, 'fs du')] : []),
    ];
  });
}

async function ofReplicas(member: Membership): Promise<HealthProblem[]> {
  const master = panguMasterOf(member);
  const kinds = ['chunkUnavailable', 'chunkDamaged', 'chunkAvailable'] as const;
  const { entries } = await master.ledger({ kinds: [...kinds], sinceMs: Date.now() - DAY_MS, limit: LEDGER_LIMIT_MAX }, SOON);
  // Only the newest entry of each chunk counts.
  const lost = [...new Map(entries.toReversed().map(({ chunk, kind }) => [chunk, kind])).values()].filter(
    (kind) => kind !== 'chunkAvailable',
  );
  const { chunks } = await master.lacking({ limit: 1 }, SOON);
  return [
    ...(lost.length > 0 ? [see(`${quantity(lost.length, 'chunk')} became unreadable within the last day`, 'fs fsck')] : []),
    ...(chunks > 0 ? [see(`replicas are missing of ${quantity(chunks, 'chunk')}, which Pangu is copying`, 'fs ledger --since 1h')] : []),
  ];
}

async function ofMachines(member: Membership, dir: string): Promise<HealthProblem[]> {
  return (await machineStatuses(member, dir)).flatMap(({ name, problems }) =>
    problems.map((problem) => see(`the guest ${name}: ${problem}`, `ecs status ${name}`)),
  );
}

async function ofNodes(member: Membership): Promise<HealthProblem[]> {
  const { nodes, waiting } = await fuxiMasterOf(member).nodes({}, SOON);
  if (nodes.length === 0) return [see('no node runs jobs', 'status')];
  return [
    ...nodes.flatMap(({ id, problem }) => (problem ? [see(`${id} gets no new work: ${problem}`, 'fuxi nodes')] : [])),
    ...waiting
      .filter(({ why }) => why.includes('can never start'))
      .map(({ taskWorkflowId, why }) => see(`${taskWorkflowId} ${why}`, 'fuxi nodes')),
  ];
}

async function ofWork(member: Membership): Promise<HealthProblem[]> {
  const shennong = shennongOf(member);
  const { events } = await shennong.events({ limit: EVENTS_MAX }, SOON);
  const { jobs, unsent } = await shennong.jobTroubles({ sinceMs: Date.now() - DAY_MS, limit: EVENTS_MAX }, SOON);
  return [
    ...unsent.map(({ to, error }) => see(`messages to ${to} can't be sent: ${error}`, 'job notify --help')),
    ...jobs
      .filter(({ isMended }) => !isMended)
      .map(({ workflowId, outcome }) =>
        see(
          `the job ${workflowId} ${outcome === 'late' ? 'was not done in time' : 'has failed'}`,
          `job status ${shellWords([workflowId])}`,
        ),
      ),
    // Skip the JobFailing alert, because its jobs are already listed above.
    ...events
      .filter(({ state, alert }) => state === 'firing' && alert !== 'JobFailing')
      .map(({ alert, summary }) => see(`the alert ${alert} fires: ${summary}`, 'events')),
  ];
}
