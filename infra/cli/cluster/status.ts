import type { Command } from 'commander';
import { isAlmostFull, isFull } from '../../../services/base/disk-reserve.ts';
import { hasCode, ignoreCodes, messageOf } from '../../../services/base/errors.ts';
import { measureDisk } from '../../../services/base/measure-disk.ts';
import { isSameProcess } from '../../../services/base/process.ts';
import { withoutPassword } from '../../cluster/database-url.ts';
import { attachCluster, type ClusterHandle, type ClusterInfo, type ClusterStatus, type ProcessStatus } from '../../cluster/launch.ts';
import { readLauncherRecord } from '../../cluster/launcher-record.ts';
import { describeUnprotected } from '../../cluster/unprotected.ts';
import { type ClusterConnection, withClusterConnection } from '../../connect/cluster.ts';
import { commandIdentity } from '../../connect/identity.ts';
import { askNuwaServers, type GroupView, groupViewOf, viewAsJson } from '../../connect/nuwa-group.ts';
import { asAddress, withDirectRpc } from '../../connect/nuwa-servers.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { hasHandWrittenClusterFile } from '../../directory/written-by-hand.ts';
import { findHostsCluster } from '../../operations/hosts-cluster.ts';
import { type RegisteredProcess, registeredProcesses } from '../../roles/registered-processes.ts';
import { processName } from '../../supervisor/process-run.ts';
import { say, withNpxPrefix } from '../../terminal/action.ts';
import { type ResultWithText, resultWithText, textOf, type VerbOptions } from '../../terminal/answer.ts';
import { colors as pc } from '../../terminal/colors.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatMs, formatTime } from '../../terminal/units.ts';
import { describeArchive, readArchive } from '../backup/archive-view.ts';
import { describeStillPaused } from '../backup/paused-view.ts';
import { describeMissingServices } from '../dayu/missing-services.ts';
import { verb } from '../shared/verb.ts';
import { describeMissingProcesses, describeUnregistered, unregisteredProcesses } from './missing-processes.ts';
import { describeRunningUpgrade } from './running-upgrade.ts';
import { shownAddresses } from './shown-addresses.ts';

/** `feitian status`: asks a local cluster's launcher for its processes. For roles that were started by hand, Nuwa is asked instead. */
export function register(program: Command): void {
  verb(
    program,
    'status',
    'show the processes and addresses of the cluster, what should run and does not, and how many hosts may fail; exit code 1 if it is not running, if its launcher hangs, or if it rejects the key of a process or of this command',
    'feitian status',
    'feitian status --json',
  ).answer(anyStatus, textOf);
}

async function anyStatus(options: VerbOptions): Promise<ResultWithText> {
  const hosts = await findHostsCluster(options.dir);
  if (hosts) return await (await import('./hosts-status.ts')).hostsStatus(options.dir, hosts);
  await warnOfFullDisk(options.dir);
  const found = await status(options);
  return resultWithText(statusPage(found), found);
}

/** Comes before all else, which may fail because of it. */
async function warnOfFullDisk(dir: string): Promise<void> {
  const disk = await measureDisk(dir).catch(() => undefined);
  if (!disk || !isAlmostFull(disk)) return;
  const problem = isFull(disk) ? 'is full' : `has only ${formatBytes(disk.freeBytes)} free, so it takes few or no new files`;
  say(`feitian: the disk of ${dir} ${problem}; free space there${isFull(disk) ? ', then restart the cluster' : ''}`);
}

async function status({ dir }: VerbOptions) {
  const cluster = await attachCluster(dir);
  const { info } = cluster;
  const launcherStatus = hasHandWrittenClusterFile(cluster.dir) ? EXTERNAL_STATUS : await askLauncher(cluster);
  const renewAdvice =
    launcherStatus === EXTERNAL_STATUS ? 'feitian key roles, then copy the files to their hosts' : 'feitian down, feitian up';
  const { invalidatedIdentities, revokedIssuer } = await import('../zhongkui/issuer-guard.ts');
  const { ADMIN } = await import('../../../services/zhongkui/client.ts');
  const revoked = await revokedIssuer(clusterLayoutOf(dir).keys, Date.now());
  if (revoked !== undefined) {
    process.stderr.write(
      `feitian: the issuer's key ${revoked} is revoked, so processes refuse each other's calls. To repair it: feitian key rotate issuer, ${renewAdvice}\n`,
    );
    process.exitCode = 1;
  }
  const processes = info.processes.map(({ role, node, instance }) => `service/${processName(role, node ?? instance)}`);
  for (const { name, fromMs, because } of await invalidatedIdentities(clusterLayoutOf(dir).keys, Date.now(), [ADMIN, ...processes])) {
    const since = fromMs > 0 ? ` since ${formatTime(fromMs)}` : '';
    const isBuiltIn = name === ADMIN || name.startsWith('service/');
    process.stderr.write(
      `feitian: ${name} is refused everywhere${since}: ${because}. To get a new token: ${isBuiltIn ? renewAdvice : `feitian key grant ${name.replace(/^user\//, '')} …`}\n`,
    );
    if (name.startsWith('service/')) process.exitCode = 1;
  }
  const group = await nuwaGroup(info);
  // Without a launcher to ask, the cluster counts as running if its Nuwa servers have a leader.
  if (group.refusal !== undefined || (launcherStatus === EXTERNAL_STATUS && group.leader === undefined)) process.exitCode = 1;
  const archive = await readArchive(cluster.dir);
  const findings = group.leader === undefined || group.refusal !== undefined ? undefined : await findMissing(dir, launcherStatus);
  const paused = await describeStillPaused(cluster.dir);
  return {
    ...info,
    ...(paused.length > 0 ? { paused } : {}),
    nuwa: { ...info.nuwa, ...viewAsJson(group) },
    archive,
    dir: cluster.dir,
    ...launcherStatus,
    ...findings,
  };
}

/**
 * Finds the processes and services that should run but do not. A process that was started but is not registered in Nuwa gets the state `silent`. For
 * a cluster without a launcher, also returns the `registered` processes.
 */
async function findMissing(
  dir: string,
  launcherStatus: typeof EXTERNAL_STATUS,
): Promise<{ registered?: RegisteredProcess[]; upgrade?: string[]; missing: string[] }> {
  const reportUnknown = (what: string) => (error: unknown) =>
    hasCode(error, 'PermissionDenied') ? [] : [`the state of ${what} is unknown: ${messageOf(error)}`];
  const ask = async (connection: ClusterConnection) => {
    const registered = await registeredProcesses(connection.nuwa);
    const silent = unregisteredProcesses(launcherStatus.processes, registered);
    for (const each of silent) each.state = 'silent';
    const missingProcesses =
      launcherStatus === EXTERNAL_STATUS ? await describeMissingProcesses(connection, registered) : silent.map(describeUnregistered);
    const hasMaster = registered.some(({ roles }) => roles.includes('dayu-master'));
    const missingServices = hasMaster ? await describeMissingServices(connection, dir).catch(reportUnknown('the services')) : [];
    const upgrade = await describeRunningUpgrade(connection.nuwa).catch(ignoreCodes('PermissionDenied'));
    return { ...(launcherStatus === EXTERNAL_STATUS ? { registered } : {}), upgrade, missing: [...missingProcesses, ...missingServices] };
  };
  return await withClusterConnection(dir, ask).catch((error) => ({ missing: reportUnknown('the processes')(error) }));
}

/** The status (`elsewhere`) of a cluster that `feitian up` did not start. It has no launcher, so only its services can be queried. */
const EXTERNAL_STATUS: Pick<ClusterStatus, 'state' | 'processes'> = { state: 'elsewhere', processes: [] };

async function askLauncher(cluster: ClusterHandle): Promise<Pick<ClusterStatus, 'state' | 'processes'>> {
  try {
    return await cluster.status();
  } catch (error) {
    if (!hasCode(error, 'NotRunning', 'LauncherHangs')) throw error;
    process.stderr.write(`feitian: ${messageOf(error)}\n`);
    process.exitCode = 1;
    return await withoutLauncher(cluster.dir, cluster.info);
  }
}

/** Timeout for asking the Nuwa servers whether they have a leader. Short, so that a hanging server does not delay this command. */
const NUWA_MS_MAX = 1_000;

async function nuwaGroup(info: ClusterInfo): Promise<GroupView> {
  const { nuwa } = info;
  return withDirectRpc(await commandIdentity(info), async (kuafu) =>
    groupViewOf(
      await askNuwaServers(
        kuafu,
        nuwa.kuafu.map((address) => asAddress(address)),
        NUWA_MS_MAX,
      ),
    ),
  );
}

/** Reads the status from the record file of a dead or hanging launcher. The cluster keeps working, but crashed processes are not restarted. */
async function withoutLauncher(dir: string, info: ClusterInfo): Promise<Pick<ClusterStatus, 'state' | 'processes'>> {
  const started = (await readLauncherRecord(clusterLayoutOf(dir).recordFile))?.processes ?? [];
  const processes = info.processes.map(async ({ role, node, instance, pid, log }) => {
    const findings = started.find((each) => each.pid === pid);
    const alive = findings !== undefined && (await isSameProcess(pid, findings.startTime));
    return { role, node, instance, pid: alive ? pid : undefined, state: alive ? 'unsupervised' : 'ended', restarts: 0, log };
  });
  return { state: 'unsupervised', processes: await Promise.all(processes) };
}

const COLUMNS = ['role', 'node', right('pid'), { title: 'state', coloured: true }, right('up'), right('restarts'), 'log'] as const;

const ALL_SANDBOXED = 'of jobs and services run as users of their own';
const SANDBOXED = 'of jobs run as users of their own; those of services run as the user of the cluster';
const NOT_SANDBOXED =
  'of jobs and services run as the user of the cluster, and can read its keys and its files; see: feitian up --help (--sandbox)';

const PROCESSES_UNKNOWN = 'unknown, because only Nuwa can list them for a cluster that "feitian up" has not started';

function registeredTable(processes: readonly RegisteredProcess[]): string {
  return renderTable(
    ['roles', 'node', 'host', right('pid'), 'version', right('registered for')],
    processes.map(({ roles, node = '', host = '?', pid, version = '?', sinceMs }) => [
      ...[roles.join(' '), node, host, `${pid ?? '?'}`, version],
      formatMs(Math.max(0, Date.now() - sinceMs)),
    ]),
  );
}

function statusPage(info: Awaited<ReturnType<typeof status>>): string {
  const rows = info.processes.map((process) => [
    process.role,
    process.node ?? process.instance ?? '',
    `${process.pid ?? '-'}`,
    colour(process),
    process.uptimeMs === undefined ? '' : formatMs(process.uptimeMs),
    `${process.restarts}`,
    process.log,
  ]);
  const endpoints: [string, string | undefined][] = [
    ['Web UI', info.temporal.ui],
    ['Temporal', `${info.temporal.address} (namespace ${info.temporal.namespace})`],
    ['Postgres', withoutPassword(info.postgres.url)],
    ['CA file', info.temporal.ca],
    ['Nuwa', `${info.nuwa.kuafu.join(', ')}; ${leaderOf(info.nuwa)}`],
    ['ZooKeeper', info.nuwa.zookeeper.join(',') || undefined],
    ...shownAddresses(info).map(({ label, text }): [string, string] => [label, text]),
    ['Grafana', info.grafana],
    ['Prometheus', info.prometheus],
    ['Alerts', info.alertmanager],
    ['admin key', info.admin.keyFile],
    info.state === 'elsewhere'
      ? ['processes', info.registered ? undefined : PROCESSES_UNKNOWN]
      : ['programs', info.fence ? (info.secure ? ALL_SANDBOXED : SANDBOXED) : NOT_SANDBOXED],
    ['archive', info.archive && describeArchive(info.archive)],
  ];
  const addresses = endpoints.filter(([, address]) => address !== undefined).map(([what, address]) => `${what.padEnd(10)} ${address}`);
  const table = info.state === 'elsewhere' ? info.registered && registeredTable(info.registered) : renderTable(COLUMNS, rows);
  const warnings = [describeUnprotected(info), info.upgrade ?? [], info.missing ?? [], info.paused ?? []].flat();
  const missing = warnings.map((line) => pc.yellow(withNpxPrefix(line)));
  return [table, addresses.join('\n'), missing.join('\n')].filter(Boolean).join('\n\n');
}

function leaderOf({ leader, term, servers, refusal }: ReturnType<typeof viewAsJson>): string {
  if (refusal !== undefined) return pc.red(`status unknown, because this command is refused: ${refusal}`);
  const silent = servers.filter(({ state }) => state === 'silent').map(({ id }) => id);
  const who = leader === null ? pc.red('no leader') : `${leader} leads in term ${term}`;
  return silent.length > 0 ? `${who}; ${pc.yellow(`no answer from ${silent.join(', ')}`)}` : who;
}

function colour({ state }: ProcessStatus): string {
  return state === 'ready' ? pc.green(state) : pc.yellow(state);
}
