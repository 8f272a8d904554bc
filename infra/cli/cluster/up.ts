import { dirname, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type Command, Option } from 'commander';
import { hasCode, messageOf } from '../../../services/base/errors.ts';
import { TAKE_OVER_STEP } from '../../cluster/events.ts';
import { PARTS, type PartName } from '../../cluster/judge-parts.ts';
import { type ClusterInfo, type StartOptions, startCluster } from '../../cluster/launch.ts';
import { describeUnprotected } from '../../cluster/unprotected.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { findCluster } from '../../directory/find-cluster.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { readRestoreRecord } from '../../directory/restored-file.ts';
import { OIDC_VARIABLES, readSecureSettings } from '../../directory/secure-file.ts';
import { SHOWN_ENDPOINTS } from '../../roles/settings.ts';
import { localClusterUnit, type Unit } from '../../systemd/units.ts';
import { print, printJson, UsageError, withNpxPrefix } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { colors as pc } from '../../terminal/colors.ts';
import { formatMs, quantity } from '../../terminal/units.ts';
import { describeStillPaused } from '../backup/paused-view.ts';
import { describeMissingServices } from '../dayu/missing-services.ts';
import { parseCores, positiveNumber } from '../shared/arguments.ts';
import { stepLine } from '../shared/step-line.ts';
import { clusterCreatingVerb, DIRECTORY_DEFAULT, type Verb } from '../shared/verb.ts';
import { shownAddresses } from './shown-addresses.ts';
import { checkUserAndPaths, collectUnitInputs, printOrInstall, type SystemdFlags, withSystemdOptions } from './systemd.ts';

/** Flags of `feitian up`, plus a `<role>Port` for each user-facing role. `accept`: parts (such as Postgres) to use even if lost or outdated. */
interface Flags extends VerbOptions, SystemdFlags, Record<`${string}Port`, number | undefined> {
  name?: string;
  nodes?: number;
  racks?: number;
  disks?: number | string[];
  cpuPerNode?: number;
  gpus?: number;
  memoryPerNode?: number;
  postgresPort?: number;
  temporalPort?: number;
  uiPort?: number;
  nuwaServers?: '1' | '3' | '5';
  nuwaPort?: number;
  zookeeperPort?: number;
  prometheusPort?: number;
  grafanaPort?: number;
  monitoring: boolean;
  secure?: true;
  certificate?: string | false;
  certificateKey?: string;
  tls?: true;
  requireSubmitter?: true;
  sandbox?: true;
  ecsBridge?: true;
  sharedDirectory?: string[];
  together?: true;
  light?: true;
  accept: PartName[];
}

/** If a cluster still runs but its launcher has died, `up` starts a new launcher that takes over. This is printed if the takeover fails. */
const NOT_TAKEN_OVER =
  'the cluster goes on as it was, without a launcher. If `up` fails again, `down` and `up` start it anew, with a gap for its users';

const NUWA_SERVERS = { 1: 1, 3: 3, 5: 5 } as const;

export function register(program: Command): void {
  const command: Verb = clusterCreatingVerb(
    program,
    'up',
    'start a local cluster in the background, and return when it is ready',
    'feitian up --light',
    'feitian up',
    'feitian up --nodes 6 --racks 3 --ui-port 8233',
  )
    .addOption(
      new Option(
        '--light',
        'for a laptop: one node and few processes, with every feature but one copy of each file; only for a new cluster, which then stays light',
      ).conflicts(['nodes', 'racks', 'nuwaServers']),
    )
    .option('--name <name>', 'name of the cluster, as in pangu://<name>/; cannot be changed later (default: local)')
    .option(
      '--nodes <count>',
      'number of simulated hosts, set at the first start; later, feitian dayu expand and shrink change it (default: 4)',
      positiveNumber,
    )
    .option('--racks <count>', 'number of racks (default: 2)', positiveNumber)
    .option(
      '--disks <count or directories>',
      'disks per node: a count, or directories separated by commas, one per disk (default: the existing disks, or one)',
      countOrDirectories,
    )
    .option('--gpus <count>', 'GPUs of this host that jobs may use; they are divided among the nodes (default: none)', positiveNumber)
    .option(
      '--cpu-per-node <count>',
      'CPUs that each node offers for containers (default: the CPUs of this host, divided by the nodes)',
      parseCores,
    )
    .option(
      '--memory-per-node <MiB>',
      'MiB of memory that each node offers for containers (default: half the memory of this host, divided by the nodes)',
      positiveNumber,
    )
    .option('--postgres-port <port>', 'port of Postgres (default: a free one)', positiveNumber)
    .option('--temporal-port <port>', 'port of Temporal (default: a free one)', positiveNumber)
    .option('--ui-port <port>', "port of Temporal's Web UI (default: a free one)", positiveNumber)
    .addOption(
      new Option('--nuwa-servers <count>', 'number of Nuwa servers; cannot be changed later (default: 3)').choices(['1', '3', '5']),
    )
    .option('--nuwa-port <port>', 'port of the first Nuwa server (default: a free one)', positiveNumber)
    .option('--zookeeper-port <port>', 'port for ZooKeeper clients (default: a free one)', positiveNumber)
    .option('--prometheus-port <port>', 'port of Prometheus (default: a free one)', positiveNumber)
    .option('--grafana-port <port>', 'port of Grafana (default: a free one)', positiveNumber)
    .option('--no-monitoring', 'do not start Prometheus, Alertmanager and Grafana (default: start those that are on PATH)')
    .option('--secure', 'keep teams apart: a gate before Temporal, TLS and the sandbox; cannot be turned off later')
    .option(
      '--certificate <file>',
      "with --secure: your own certificate with its chain, as PEM, for the gate, S3, OTS, SQL and the router; later starts keep it (default: from the cluster's authority)",
      (text: string) => resolve(text),
    )
    .option('--certificate-key <file>', 'key of that certificate (default: in the same file)', (text: string) => resolve(text))
    .option('--no-certificate', 'stop using your own certificate')
    .option('--tls', 'use TLS between the processes; cannot be changed later')
    .option(
      '--require-submitter',
      'jobs must name their submitter, and may only use inputs and outputs that this user may access (programs are not sandboxed); needed at each start',
    )
    .option(
      '--sandbox',
      'sandbox the programs of jobs: run them as users of their own, which cannot read the keys; needs root, at each start',
    )
    .option('--ecs-bridge', 'give this host a route to the addresses of ECS guests, 10.99.0.0/16; needs root, at each start')
    .option(
      '--shared-directory <directory>',
      'directory of this host whose files jobs may use, as file:///…; repeat for each; needed at each start',
      (text: string, before: string[] = []) => [...before, resolve(text)],
    )
    .option('--together', 'run all masters in one process, and all roles of a node in one: starts faster and needs less memory')
    .addOption(
      new Option(
        '--accept <part...>',
        'continue although this part is missing, outdated or from another cluster; `up` says when this is needed and what is lost',
      )
        .choices(PARTS)
        .default([], 'none'),
    )
    .addHelpText('after', '\nFEITIAN_DATABASE_URL and TEMPORAL_ADDRESS select existing servers instead of starting new ones.')
    .answer((flags: Flags) => (flags.systemd ? printOrInstall(unitFor(command, flags), flags) : up(flags)));
  withSystemdOptions(command);
  for (const { name, endpoint } of SHOWN_ENDPOINTS)
    command.option(`--${name}-port <port>`, `port of ${endpoint.name}, for ${endpoint.clients} (default: a free one)`, positiveNumber);
}

/** Builds a systemd unit that starts the cluster with the options given on this command line. */
function unitFor(command: Command, flags: Flags): Unit {
  const dir = resolve(flags.dir);
  const givenOptions = command.options.filter((option) => command.getOptionValueSource(option.attributeName()) === 'cli');
  if (flags.accept.length > 0) throw new UsageError('--accept is for one start, and must not be in a unit');
  const options = givenOptions.flatMap((option): string[] => {
    const [flag, value] = [option.long!, command.getOptionValue(option.attributeName())];
    if (['--systemd', '--install', '--json', '--dir'].includes(flag) || option.negate !== (value === false)) return [];
    if (typeof value === 'boolean') return [flag];
    return flag === '--shared-directory' ? value.flatMap((each: string) => [flag, each]) : [flag, String(value)];
  });
  const unitInputs = collectUnitInputs(
    flags,
    [dir, ...(Array.isArray(flags.disks) ? flags.disks : [])],
    ['FEITIAN_DATABASE_URL', 'FEITIAN_TEMPORAL_UI', 'FEITIAN_OPEN_ADDRESSES', 'FEITIAN_ROUTER_BYPASS', ...OIDC_VARIABLES],
  );
  checkUserAndPaths(unitInputs.user, [dir], []);
  return localClusterUnit(flags.name ?? 'local', dir, [...options, '--dir', dir], unitInputs);
}

async function up(flags: Flags): Promise<void> {
  if (flags.ecsBridge) await (await import('../../../services/ecs/bridge/bridge.ts')).assertCanBridge();
  if (flags.certificateKey && !flags.certificate) throw new UsageError('--certificate-key needs --certificate');
  const certificate =
    typeof flags.certificate === 'string'
      ? { certificateFile: flags.certificate, keyFile: flags.certificateKey ?? flags.certificate }
      : flags.certificate;
  const startedMs = performance.now();
  const interrupted = new AbortController();
  let isTakingOver = false;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => {
      if (!isTakingOver) console.error('stopping what was started …');
      interrupted.abort();
    });
  }
  // With --json, text for people goes to standard error, so that standard output is only JSON.
  const say = flags.json ? console.error : print;
  const parentCluster = findCluster(DIRECTORY_DEFAULT);
  if (flags.dir === DIRECTORY_DEFAULT && parentCluster !== DIRECTORY_DEFAULT)
    console.error(
      `feitian: this is another cluster than the one in ${parentCluster}; commands in this directory use the new one. To use the other, run them in ${dirname(parentCluster)}`,
    );
  const options: StartOptions = {
    dir: flags.dir,
    name: flags.name,
    nodes: flags.nodes,
    racks: Math.min(flags.racks ?? 2, flags.nodes ?? 4),
    disks: flags.disks,
    nuwaServers: flags.nuwaServers && NUWA_SERVERS[flags.nuwaServers],
    cpuPerNode: flags.cpuPerNode,
    gpus: flags.gpus,
    memoryMiBPerNode: flags.memoryPerNode,
    ports: {
      postgres: flags.postgresPort,
      temporal: flags.temporalPort,
      temporalUi: flags.uiPort,
      nuwa: flags.nuwaPort,
      zookeeper: flags.zookeeperPort,
      prometheus: flags.prometheusPort,
      grafana: flags.grafanaPort,
      ...Object.fromEntries(SHOWN_ENDPOINTS.map(({ name }) => [name, flags[`${name}Port`]])),
    },
    monitoring: flags.monitoring,
    secure: flags.secure,
    certificate,
    tls: flags.tls,
    requireSubmitter: flags.requireSubmitter,
    fence: flags.sandbox,
    ecsBridge: flags.ecsBridge,
    sharedDirectories: flags.sharedDirectory,
    together: flags.together,
    light: flags.light,
    accept: flags.accept,
    signal: interrupted.signal,
    onStep(step) {
      isTakingOver ||= step.step === TAKE_OVER_STEP;
      say(stepLine(step));
    },
  };
  try {
    const cluster = await startCluster(options);
    const { info } = cluster;
    if (flags.secure && !info.secure) {
      const advice = info.tls
        ? 'stop it first with: feitian down'
        : 'move its data to a secure one with "feitian backup" and "feitian restore --secure"';
      throw new UsageError(`the cluster in ${cluster.dir} runs without --secure; ${advice}`);
    }
    if (
      certificate !== undefined &&
      !isDeepStrictEqual(certificate || undefined, readSecureSettings(clusterLayoutOf(cluster.dir))?.certificate)
    )
      throw new UsageError(`the cluster in ${cluster.dir} runs with another certificate; stop it first with: feitian down`);
    if (flags.tls && !info.tls)
      throw new UsageError(`the cluster in ${cluster.dir} runs without TLS, which cannot be changed; make a new one with --dir`);
    if (flags.requireSubmitter && !info.requireSubmitter && !info.secure)
      throw new UsageError(`the cluster in ${cluster.dir} runs without --require-submitter; stop it first with: feitian down`);
    if (flags.sandbox && !info.fence)
      throw new UsageError(`the cluster in ${cluster.dir} runs without --sandbox; stop it first with: feitian down`);
    if (flags.ecsBridge && !info.ecsBridge)
      throw new UsageError(`the cluster in ${cluster.dir} runs without --ecs-bridge; stop it first with: feitian down`);
    const unshared = flags.sharedDirectory?.find((directory) => !info.sharedDirectories?.includes(directory));
    if (unshared !== undefined)
      throw new UsageError(`the cluster in ${cluster.dir} runs without --shared-directory ${unshared}; stop it first with: feitian down`);
    if (cluster.wasUp) say(`a cluster is already running in ${cluster.dir}`);
    else say(`ready after ${formatMs(performance.now() - startedMs)}`);
    if (flags.json) printJson(info);
    else say(describeAddresses(info, cluster.dir));
    for (const line of describeUnprotected(info)) say(pc.yellow(line));
    if (info.router && (await readRestoreRecord(cluster.dir))) await warnMissingServices(cluster.dir);
    for (const line of await describeStillPaused(cluster.dir)) console.error(withNpxPrefix(`feitian: ${line}`));
    process.exit(0);
  } catch (error) {
    if (isTakingOver && hasCode(error, 'StartFailed')) console.error(`feitian: ${NOT_TAKEN_OVER}`);
    if (!interrupted.signal.aborted) throw error;
    console.error(isTakingOver ? 'stopped; the cluster goes on without a launcher' : 'stopped; nothing is left running');
    process.exit(130); // the exit code of a shell after Ctrl-C
  }
}

/** Lists the services that do not run. A restored cluster starts none by itself, because the original may still run them. */
async function warnMissingServices(dir: string): Promise<void> {
  const lines = await withClusterConnection(dir, (connection) => describeMissingServices(connection, dir)).catch((error) => [
    `services may not run; see feitian status: ${messageOf(error)}`,
  ]);
  for (const line of lines) console.error(`feitian: ${line}`);
}

function describeAddresses(info: ClusterInfo, dir: string): string {
  const { name, temporal, nuwa, nodes, grafana, prometheus, alertmanager } = info;
  const racks = new Set(nodes.map(({ rack }) => rack)).size;
  return [
    `  cluster   ${name}: ${quantity(nodes.length, 'node')} in ${quantity(racks, 'rack')}, in ${dir}`,
    ...(temporal.ui ? [`  Web UI    ${pc.cyan(temporal.ui)}`] : []),
    `  Temporal  ${temporal.address}, namespace ${temporal.namespace}`,
    ...(temporal.ca ? [`  CA file   ${temporal.ca}`] : []),
    ...(nuwa.zookeeper.length > 0 ? [`  ZooKeeper ${nuwa.zookeeper.join(',')}`] : []),
    ...shownAddresses(info).map(({ label, text }) => `  ${label.padEnd(9)} ${pc.cyan(text)}`),
    ...(grafana ? [`  Grafana   ${pc.cyan(grafana)}`] : []),
    ...(prometheus ? [`  Metrics   ${pc.cyan(prometheus)} (Prometheus)`] : []),
    ...(alertmanager ? [`  Alerts    ${pc.cyan(alertmanager)} (Alertmanager)`] : []),
  ].join('\n');
}

/** Resolves paths here, because the launcher may run in another directory. */
function countOrDirectories(text: string): number | string[] {
  if (/^\d+$/.test(text)) return positiveNumber(text);
  return text.split(',').map((part) => resolve(part.trim()));
}
