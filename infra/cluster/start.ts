/**
 * Starts the processes of a local cluster, for the launcher. The arrows show what waits for what; the rest starts in parallel.
 *
 *     postgres ──► tables ──► pangu-master, dayu-master, shennong, oss, ots   all roles except nuwa wait for nuwa;
 *     temporal ─────────────► fuxi-master, worker, ots                        these, dayu-master, shennong and tubo wait for temporal
 *     nuwa ─────────────────► tubo, pangu-chunk, zhongkui
 *     workflows compiled ───► worker
 *
 * Prometheus, Alertmanager and Grafana wait for nothing; they only need the addresses. Other roles start only after a check that the "parts"
 * (database, Nuwa, Temporal, disks) belong together, which compares the storage mark (an id and a generation) that each part keeps.
 */

import { existsSync } from 'node:fs';
import { chmod, mkdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { messageOf } from '../../services/base/errors.ts';
import { PAGES_ROUTE } from '../../services/base/page-links.ts';
import { lastLines, runProgram } from '../../services/base/run-program.ts';
import { quantity } from '../../services/base/units.ts';
import type { StorageMark } from '../../services/pangu/core/storage-mark.ts';
import type { TemporalConfig } from '../../services/roles/config-contract.ts';
import type { SecurityConfig } from '../../services/zhongkui/contract.ts';
import type { ClusterInfo } from '../directory/cluster-file.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { ensurePasswordFile } from '../directory/password-file.ts';
import { readRestoreRecord } from '../directory/restored-file.ts';
import { ClusterError } from '../errors.ts';
import { assertNoOlderRuns } from '../last-release/older-runs.ts';
import { postgresArchiveSettings, readArchiveSettings } from '../postgres/archive/settings.ts';
import {
  awaitPostgres,
  checkDatabase,
  type PostgresHome,
  postgresCommand,
  postgresEnvironment,
  postgresUrl,
  preparePostgres,
} from '../postgres/embedded/server.ts';
import { installPostgresCertificate, postgresTlsSettings } from '../postgres/embedded/tls.ts';
import { type RoleName, roleOf } from '../roles/all.ts';
import { ownEnvironment } from '../roles/own-environment.ts';
import { anyRoleNeeds, usesDatabase } from '../roles/process-spec.ts';
import { freePort, isPortUsable, reservePort, wantedOrFreePort } from '../setup/ports.ts';
import { ensureTemporalCli } from '../setup/temporal.ts';
import { LAUNCH_ID_VARIABLE } from '../supervisor/end-processes.ts';
import { processName, STOP_TIERS } from '../supervisor/process-run.ts';
import { registerSearchAttributes } from '../temporal/search-attributes.ts';
import { areWorkflowsCompiled } from '../temporal/workflow-bundle.ts';
import { temporalFromEnvironment } from '../temporal-config.ts';
import {
  awaitTemporal,
  pinNamespace,
  readTemporalMark,
  type TemporalPorts,
  temporalCommand,
  WITH_WORKFLOW_PAUSE,
  writeTemporalMark,
} from '../temporal-server/dev-server.ts';
import { archiverStarter } from './archiver-process.ts';
import { checkNothingLost, copyMarkToTemporal } from './check-parts.ts';
import { checkPartsMatch } from './check-parts-match.ts';
import { hasFiles } from './directory-contents.ts';
import { checkExistingDatabase } from './existing-database.ts';
import { checkExistingTemporal } from './existing-temporal.ts';
import { copiedFrom, recordClusterPath } from './home-file.ts';
import { type MonitoringUrls, prepareMonitoringProgram, startMonitoring } from './monitoring.ts';
import { leaderLast } from './nuwa-group.ts';
import {
  type NuwaServer,
  newNuwaServers,
  readNuwaServers,
  reuseNuwaServers,
  type WantedServers,
  writeNuwaServers,
} from './nuwa-servers.ts';
import type { ClusterShape } from './options.ts';
import { endpointPortKey, GATE_UI_PORT_KEY, nuwaSpec, type PlanInput, type PlannedProcess, plannedSpec, planProcesses } from './plan.ts';
import { closedAddresses, describePlainSandbox, hasFirewall, hiddenTemporal, hideTemporal } from './sandbox.ts';
import { stablePort } from './stable-port.ts';
import type { StartContext } from './start-context.ts';
import { listUnprotected } from './unprotected.ts';

const ENTRY = fileURLToPath(new URL('../bin/feitian.mjs', import.meta.url));

/** Compiling normally takes seconds. */
const COMPILE_MS_MAX = 5 * 60_000;

export interface StartedCluster {
  info: Omit<ClusterInfo, 'processes'>;
  /** Starts all processes of an additional node. */
  startNode(node: ClusterNode): Promise<void>;
  /** Ports of a node's processes, whether they are running or not. */
  portsOf(node: string): number[];
  /** Writes the current storage mark into Temporal. Call this every minute. */
  markTemporal(): Promise<void>;
  /** Gives the current certificate to a secure cluster's own Postgres. */
  renewPostgresCertificate(): Promise<void>;
  /** Starts the WAL archiver if the settings in the cluster's directory enable archiving. Absent if the cluster uses an external database. */
  startArchiver?: () => Promise<void>;
}

type ClusterNode = ClusterShape['nodes'][number];

/** `isRunning`: the cluster is already up. In an upgrade, its processes are replaced one at a time. `step` runs and reports one named step. */
export async function startEverything(context: StartContext): Promise<StartedCluster> {
  const { layout, shape, step, tls, isUpgrade, isRunning } = context;
  const forEach = isUpgrade ? oneByOne : allAtOnce;
  if (hasFirewall(shape)) await hideTemporal(layout);
  const env = ownEnvironment(context.launchId);
  const plannedProcesses = planProcesses(shape);
  await makePrivateDirectories(layout, plannedProcesses, shape);
  await ensurePasswordFile(layout.httpTokenFile);
  const wasStartedBefore = (await readNuwaServers(layout.nuwaFile)) !== undefined;
  if (!isRunning) await checkNothingLost(layout, shape);
  const nuwaServers = await ownNuwaServers(context);
  const ports = await rolePorts(context, plannedProcesses);
  const prometheus = shape.monitoring ? await prepareMonitoringProgram(context, 'prometheus') : undefined;
  const security = new Map<string, SecurityConfig>();
  await ensureIdentities(context, security, [
    ...nuwaServers.map(({ id }) => [processName('nuwa', id), ['nuwa']] as const),
    ...plannedProcesses.map(nameAndRoles),
  ]);
  const plan: PlanInput = {
    layout,
    shape,
    entry: { command: process.execPath, args: [ENTRY] },
    env,
    nuwaServers,
    security,
    ...(tls ? { tls } : {}),
    ports,
    temporalEnv: {},
    ...(prometheus ? { prometheus: prometheus.url } : {}),
  };

  const databaseStarted = startDatabase(context, env);
  const databaseReady = databaseStarted.then(({ url }) => url);
  const temporalReady = startTemporal(context, env);
  const compiled = plannedProcesses.some(({ roles }) => roles.includes('worker')) ? compileWorkflows(context, env) : undefined;
  // An older version can finish its jobs only as long as the tables are not migrated.
  const jobsChecked = wasStartedBefore && !isRunning && temporalReady.then(({ config }) => step('open jobs', () => checkOpenJobs(config)));
  const tablesReady = Promise.all([databaseReady, jobsChecked]).then(([url]) => step('database tables', () => migrate(url)));
  const startNuwa = async (): Promise<void> => {
    if (isUpgrade) await Promise.all([tablesReady, temporalReady]);
    const servers = isUpgrade ? await leaderLast(context, nuwaServers) : nuwaServers;
    await forEach(servers, (server) => context.start(nuwaSpec(plan, server)));
  };
  const nuwaReady = step(nuwaServers.length > 1 ? `nuwa × ${nuwaServers.length}` : 'nuwa', startNuwa, () =>
    nuwaAddresses(nuwaServers, tls !== undefined).join(', '),
  );

  const check = async (): Promise<void> => {
    // A new cluster has no parts that could mismatch, unless it uses an external database.
    if (isRunning || (!wasStartedBefore && !process.env.FEITIAN_DATABASE_URL)) return;
    const [url, { readMark }] = await Promise.all([databaseReady, temporalReady, tablesReady, nuwaReady]);
    const nuwa = nuwaAddresses(nuwaServers, tls !== undefined);
    await step('parts', () => checkPartsMatch(context, { url, nuwa, readMark }));
  };
  const partsChecked = check().then(() => recordClusterPath(layout));

  const inputOf = async (roles: readonly RoleName[]): Promise<PlanInput> => {
    await Promise.all([nuwaReady, partsChecked]);
    const database = usesDatabase(roles);
    if (database) await tablesReady;
    if (roles.includes('worker')) await compiled;
    const closesPorts = shape.secure && roles.includes('tubo');
    if (closesPorts && !isUpgrade) await monitoringReady; // it chooses some of those ports
    return {
      ...plan,
      ...(closesPorts ? { closedAddresses: closedAddresses(plan, await databaseReady) } : {}),
      ...(database ? { databaseUrl: await databaseReady } : {}),
      ...(anyRoleNeeds(roles, 'temporal') ? { temporalEnv: (await temporalReady).env, scrape: (await temporalReady).scrape } : {}),
      ...(roles.includes('gate') ? { temporalUi: (await temporalReady).ui } : {}),
    };
  };
  const startAll = async (name: string): Promise<void> => {
    const sameName = plannedProcesses.filter((planned) => planned.name === name);
    const input = await inputOf(sameName[0]!.roles);
    const title = sameName.length > 1 ? `${name} × ${sameName.length}` : name;
    await step(title, () => forEach(sameName, (planned) => context.start(plannedSpec(input, planned))));
  };
  const started = forEach([...new Set(plannedProcesses.map(({ name }) => name))], startAll);
  const monitoringReady = (isUpgrade ? started : Promise.resolve()).then(() => startMonitoringIfEnabled(context, plan, temporalReady));
  await Promise.all([tablesReady, temporalReady, compiled, partsChecked, monitoringReady, started]);

  const startNode = async (node: ClusterNode): Promise<void> => {
    const nodeProcesses = planProcesses({ ...shape, nodes: [node] }).filter((planned) => planned.node);
    await makePrivateDirectories(layout, nodeProcesses, shape);
    for (const [name, port] of await rolePorts(context, nodeProcesses)) ports.set(name, port);
    await ensureIdentities(context, security, nodeProcesses.map(nameAndRoles));
    await Promise.all(nodeProcesses.map(async (planned) => context.start(plannedSpec(await inputOf(planned.roles), planned))));
  };
  const portsOf = (node: string): number[] => [...ports].filter(([name]) => name.endsWith(`/${node}`)).map(([, port]) => port);

  const startArchiver = archiverStarter(context, env, await databaseReady);
  if (startArchiver && readArchiveSettings(layout.dir)) await step('archiver', startArchiver);
  const { url, home } = await databaseStarted;
  const { config: temporal, readMark } = await temporalReady;
  const unprotected = listUnprotected({
    isolation: shape.isolation ?? {},
    ...(await monitoringReady),
    externalDatabaseUrl: home ? undefined : url,
    externalTemporal: readMark ? undefined : { hasTls: Boolean(temporal.tls) },
  });
  const info = {
    name: shape.name,
    temporal: temporalEntry(plan, await temporalReady),
    postgres: { url },
    nuwa: {
      kuafu: nuwaAddresses(nuwaServers, tls !== undefined),
      zookeeper: nuwaServers.map(({ zookeeperPort }) => `127.0.0.1:${zookeeperPort}`),
    },
    nodes: shape.nodes,
    ...Object.fromEntries(rolesIn(plannedProcesses).flatMap((role) => endpointEntry(role, plan))),
    ...(ports.has(GATE_UI_PORT_KEY) && { pages: pagesUrlOf(plan) }),
    ...(await monitoringReady),
    admin: { keyFile: layout.adminKey },
    ...(tls ? { tls } : {}),
    ...(shape.secure ? { secure: true, unprotected } : {}),
    ...(shape.fence && !shape.secure ? { unprotected: await describePlainSandbox() } : {}),
    ...(shape.requireSubmitter ? { requireSubmitter: true } : {}),
    ...(shape.fence ? { fence: true } : {}),
    ...(shape.ecsBridge ? { ecsBridge: true } : {}),
    ...(shape.sharedDirectories?.length ? { sharedDirectories: shape.sharedDirectories } : {}),
  };
  const markTemporal = async (): Promise<void> => {
    const { writeMark } = await temporalReady;
    if (writeMark) await copyMarkToTemporal(await databaseReady, writeMark);
  };
  const renewPostgresCertificate = async (): Promise<void> =>
    home?.caFile === undefined ? undefined : installPostgresCertificate(home, layout.certificates.postgres, true);
  return { info, startNode, portsOf, markTemporal, renewPostgresCertificate, ...(startArchiver ? { startArchiver } : {}) };
}

/** Where users reach Temporal: at the gate, if there is one. */
function temporalEntry({ ports, layout }: PlanInput, { config: { address, namespace }, ui }: StartedTemporal): ClusterInfo['temporal'] {
  const gatePort = ports.get(endpointPortKey('gate'));
  if (gatePort === undefined) return { address, namespace, ...(ui ? { ui } : {}) };
  const gateUi = `https://127.0.0.1:${ports.get(GATE_UI_PORT_KEY)}`;
  return { address: `localhost:${gatePort}`, namespace, ...(ui ? { ui: gateUi } : {}), ca: layout.caFile };
}

async function allAtOnce<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  await Promise.all(items.map(work));
}

async function oneByOne<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  for (const item of items) await work(item);
}

const nuwaAddresses = (servers: readonly NuwaServer[], tls: boolean): string[] =>
  servers.map(({ port }) => `${tls ? 'tls://' : ''}127.0.0.1:${port}`);

/** The Nuwa servers of this cluster. Their number and ports are chosen and stored at the first start. */
async function ownNuwaServers({ layout, shape, ports, note }: StartContext): Promise<NuwaServer[]> {
  const { nuwaServers: count, ports: given } = shape;
  const wanted: WantedServers = {
    ...(count ? { count } : {}),
    ...(given.nuwa ? { port: given.nuwa } : {}),
    ...(given.zookeeper ? { zookeeperPort: given.zookeeper } : {}),
  };
  const storedServers = await readNuwaServers(layout.nuwaFile);
  if (storedServers && count !== undefined && storedServers.length !== count)
    note('nuwa', `this cluster keeps its ${quantity(storedServers.length, 'server')}, not ${count} as requested`);
  const original = copiedFrom(layout);
  const servers = storedServers
    ? await reuseNuwaServers(storedServers, wanted, wantedOrFreePort, isPortUsable).catch((error) => {
        if (original === undefined) throw error;
        const why = `this directory is a copy of ${original}, whose Nuwa servers use the same ports: only one of the two can run, so stop the other one first`;
        throw new ClusterError('StartFailed', why, { cause: error });
      })
    : await newNuwaServers(wanted, wantedOrFreePort);
  writeNuwaServers(layout.nuwaFile, servers);
  for (const { id, port, zookeeperPort } of servers) {
    await mkdir(layout.dataOfNuwa(id), { recursive: true, mode: 0o700 });
    for (const each of [port, zookeeperPort]) {
      await reservePort(each);
      ports.add(each);
    }
  }
  return servers;
}

async function startMonitoringIfEnabled(
  context: StartContext,
  plan: PlanInput,
  temporalReady: Promise<StartedTemporal>,
): Promise<MonitoringUrls> {
  const { ports, env, prometheus } = plan;
  if (prometheus === undefined) return {};
  const { namespace, ui } = temporalEntry(plan, await temporalReady);
  const temporal = { namespace, ...(ui ? { ui } : {}) };
  const shennong = `127.0.0.1:${ports.get(endpointPortKey('shennong'))}`;
  return await startMonitoring(context, { shennong, prometheus, temporal, pages: pagesUrlOf(plan), env });
}

function pagesUrlOf({ ports }: PlanInput): string | undefined {
  if (ports.has(GATE_UI_PORT_KEY)) return `https://127.0.0.1:${ports.get(GATE_UI_PORT_KEY)}${PAGES_ROUTE}`;
  const port = ports.get(endpointPortKey('pages'));
  return port === undefined ? undefined : `http://127.0.0.1:${port}${PAGES_ROUTE}`;
}

/** Starts the cluster's own Postgres, which has a `home`, or checks the external one. */
async function startDatabase(
  { layout, shape, ports, step, start, isRunning }: StartContext,
  env: Environment,
): Promise<{ url: string; home?: PostgresHome }> {
  const given = process.env.FEITIAN_DATABASE_URL;
  if (given) {
    const check = async (): Promise<void> => {
      await checkDatabase(given);
      if (!isRunning) await checkExistingDatabase(given, layout, shape);
    };
    await step('postgres', check, () => 'from FEITIAN_DATABASE_URL');
    return { url: given };
  }
  const port = await stablePort(layout.portsFile, shape.ports, 'postgres', 'Postgres');
  ports.add(port);
  const work = async (): Promise<{ url: string; home: PostgresHome }> => {
    const home = { ...(await preparePostgres(layout.dir)), ...(shape.secure && { caFile: layout.caFile }) };
    if (shape.secure) await installPostgresCertificate(home, layout.certificates.postgres, isRunning);
    await start({
      role: 'postgres',
      command: home.programs.postgres,
      // Read again at each start, because archiving may have been switched on or off.
      get args() {
        return postgresCommand(home, port, { ...postgresArchiveSettings(layout.dir), ...(shape.secure && postgresTlsSettings(home)) }).args;
      },
      env: { ...postgresEnvironment(), [LAUNCH_ID_VARIABLE]: env[LAUNCH_ID_VARIABLE] },
      ...(home.programs.runAs ? { runAs: home.programs.runAs } : {}),
      log: layout.logOf('postgres'),
      ready: (signal) => awaitPostgres(home, port, signal),
      // SIGINT disconnects clients; SIGTERM would wait for them.
      stopSignal: 'SIGINT',
      stopTier: STOP_TIERS.engines,
    });
    return { url: postgresUrl(home, port), home };
  };
  return await step('postgres', work, () => `127.0.0.1:${port}`);
}

/** Compiles the workflows while other parts start. Otherwise the first worker would do it, while everything else is already waiting. */
async function compileWorkflows({ step }: StartContext, env: Environment): Promise<void> {
  if (await areWorkflowsCompiled()) return;
  await step('workflows', () => runProgram(process.execPath, [ENTRY, 'compile-workflows'], { env, timeoutMs: COMPILE_MS_MAX }));
}

async function checkOpenJobs(config: TemporalConfig): Promise<void> {
  const { connectClient } = await import('../temporal/connect.ts');
  const client = await connectClient(config);
  await assertNoOlderRuns(client).finally(() => client.connection.close());
}

async function migrate(url: string): Promise<void> {
  const { migrateDatabase } = await import('../database.ts');
  await migrateDatabase(url);
}

interface StartedTemporal {
  config: TemporalConfig;
  ui?: string;
  /** Environment for roles that use Temporal. */
  env: Environment;
  /** Address of the server's own metrics, for Prometheus; empty for an external server. */
  scrape: string;
  /** Read and write Temporal's storage mark. Only for the cluster's own server. */
  readMark?: () => Promise<StorageMark | undefined>;
  writeMark?: (mark: StorageMark) => Promise<void>;
}

async function startTemporal(context: StartContext, env: Environment): Promise<StartedTemporal> {
  const { layout, shape, ports, step, start, note, isRunning } = context;
  const database = join(layout.dir, 'temporal', 'temporal.db');
  // Checked before any `await`, because the start creates these files.
  const [isNew, hasOwnDatabase] = [!existsSync(layout.homeFile), existsSync(database)];
  const existing = await temporalFromEnvironment(process.env, layout.keys);
  if (existing) {
    if (hasOwnDatabase)
      note('temporal', `jobs from before TEMPORAL_ADDRESS was set are in ${database}; to see them, unset it and start again`);
    await step(
      'temporal',
      async () => {
        // Skipped for a running cluster, whose own workers poll the namespace.
        if (!isRunning) await checkExistingTemporal(existing, { isFirstUse: isNew || hasOwnDatabase });
        await registerSearchAttributes(existing);
      },
      () => `${existing.address}, from the environment`,
    );
    const ui = process.env.FEITIAN_TEMPORAL_UI;
    const settings = Object.entries(process.env).filter(([name]) => name.startsWith('TEMPORAL_'));
    return { config: existing, ...(ui ? { ui } : {}), env: Object.fromEntries(settings), scrape: '' };
  }

  if (!isNew && !hasOwnDatabase)
    note(
      'temporal',
      'this cluster had no Temporal server of its own before. If its jobs are on another server, set TEMPORAL_ADDRESS and start again',
    );
  const cli = await step('temporal CLI', ensureTemporalCli, ({ path, source }) => `${path} (${source})`);
  const wanted = process.env.TEMPORAL_NAMESPACE;
  const namespace = pinNamespace(join(layout.dir, 'temporal', 'namespace'), wanted);
  if (wanted && wanted !== namespace) note('temporal', `this cluster keeps its namespace ${namespace}; TEMPORAL_NAMESPACE is ${wanted}`);
  const { host, runAs } = hasFirewall(shape) ? hiddenTemporal(layout) : { host: '127.0.0.1', runAs: undefined };
  const temporalPorts: TemporalPorts = {
    host,
    grpc: await stablePort(layout.portsFile, shape.ports, shape.secure ? 'temporalServer' : 'temporal', 'Temporal'),
    ui: await stablePort(layout.portsFile, shape.ports, shape.secure ? 'temporalServerUi' : 'temporalUi', "Temporal's Web UI"),
    http: await stablePort(layout.portsFile, shape.ports, 'temporalHttp', "Temporal's HTTP API"),
    metrics: await stablePort(layout.portsFile, shape.ports, 'temporalMetrics', "Temporal's metrics"),
  };
  for (const port of Object.values(temporalPorts)) if (typeof port === 'number') ports.add(port);
  const config: TemporalConfig = { address: `${host}:${temporalPorts.grpc}`, namespace };
  const ui = `http://${host}:${temporalPorts.ui}`;
  const dynamicConfig = (await readRestoreRecord(layout.dir))?.usesWorkflowPause ? WITH_WORKFLOW_PAUSE : undefined;
  const work = async (): Promise<void> => {
    await start({
      role: 'temporal',
      ...(runAs ? { runAs } : {}),
      ...(await temporalCommand(cli.path, database, namespace, temporalPorts, dynamicConfig)),
      // Temporal needs USER and HOME, and does not start if neither /etc/passwd nor the environment has them.
      env: { USER: `${process.getuid!()}`, HOME: layout.dir, ...env },
      log: layout.logOf('temporal'),
      ready: (signal) => awaitTemporal(temporalPorts, namespace, signal),
      stopSignal: 'SIGTERM',
      stopTier: STOP_TIERS.engines,
    });
  };
  await step('temporal', work, () => (shape.secure ? 'behind the gate' : `${config.address}, Web UI ${ui}`));
  // A file that does not exist, so that clients do not read a profile from the user's home directory.
  const noProfiles = join(layout.dir, 'temporal', 'profiles.toml');
  const clientEnv = { TEMPORAL_ADDRESS: config.address, TEMPORAL_NAMESPACE: namespace, TEMPORAL_CONFIG_FILE: noProfiles };
  return {
    config,
    ui,
    env: clientEnv,
    scrape: `temporal=${host}:${temporalPorts.metrics}`,
    readMark: () => readTemporalMark(temporalPorts, namespace),
    writeMark: (mark) => writeTemporalMark(temporalPorts, namespace, mark),
  };
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Creates the data directories as owner-only, because other users may have to traverse the cluster's directory to reach Postgres's data. */
async function makePrivateDirectories(
  layout: ClusterLayout,
  plannedProcesses: readonly PlannedProcess[],
  { fence, disks }: ClusterShape,
): Promise<void> {
  const { dir, dataOf } = layout;
  const roleDirectories = plannedProcesses.flatMap(({ roles, node }) => roles.map((role) => dataOf(role, node?.id)));
  // A new node's disks may be outside the cluster's directory, and must be just as private.
  const newNodes = plannedProcesses.flatMap(({ node }) => (node && !existsSync(layout.nodeDirectory(node.id)) ? [node.id] : []));
  const diskDirectories = typeof disks === 'object' ? newNodes.flatMap((node) => layout.disksOf(node, disks)) : [];
  for (const disk of diskDirectories) await mkdir(dirname(disk), { recursive: true });
  for (const directory of [join(dir, 'nodes'), join(dir, 'temporal'), ...roleDirectories, ...diskDirectories])
    await makePrivateDirectory(directory);
  if (fence) for (const { node } of plannedProcesses) if (node) await allowTraversalToContainers(layout, node.id);
}

/** Also restricts an existing empty directory, which may be a mounted disk whose new file system is open to everybody. */
async function makePrivateDirectory(path: string): Promise<void> {
  const made = await mkdir(path, { recursive: true, mode: 0o700 });
  if (made === undefined && !(await hasFiles(path))) await chmod(path, 0o700);
}

/** Sandboxed programs run as other users. They may traverse these directories, but not list them. */
async function allowTraversalToContainers({ dir, nodeDirectory, dataOf }: ClusterLayout, node: string): Promise<void> {
  for (const directory of [dir, join(dir, 'nodes'), nodeDirectory(node), dataOf('tubo', node)]) await chmod(directory, 0o711);
}

/** Creates the key and token of each process. */
async function ensureIdentities(
  { identities }: StartContext,
  security: Map<string, SecurityConfig>,
  processes: (readonly [name: string, roles: readonly RoleName[]])[],
): Promise<void> {
  for (const [name, roles] of processes) security.set(name, await identities.ensureProcess(name, roles));
}

const nameAndRoles = ({ name, roles, node }: PlannedProcess) => [processName(name, node?.id), roles] as const;

/** Chooses ports for endpoints and for single-role processes. Roles in shared processes use any free port, as clients find them through Nuwa. */
async function rolePorts(
  { layout, shape, ports }: StartContext,
  plannedProcesses: readonly PlannedProcess[],
): Promise<Map<string, number>> {
  const byName = new Map<string, number>();
  for (const { name, roles, node } of plannedProcesses) {
    if (roles.length > 1) continue;
    const port = await freePort();
    ports.add(port);
    byName.set(processName(name, node?.id), port);
  }
  const choose = async (key: string, server: string, displayName: string): Promise<void> => {
    const port = await stablePort(layout.portsFile, shape.ports, server, displayName);
    ports.add(port);
    byName.set(key, port);
  };
  for (const role of rolesIn(plannedProcesses)) {
    const { endpoint } = roleOf(role);
    // The gate takes the ports that users know as Temporal's.
    if (endpoint) await choose(endpointPortKey(role), role === 'gate' ? 'temporal' : role, endpoint.name);
    if (role === 'gate') await choose(GATE_UI_PORT_KEY, 'temporalUi', "Temporal's Web UI");
  }
  return byName;
}

const rolesIn = (plannedProcesses: readonly PlannedProcess[]): RoleName[] => [...new Set(plannedProcesses.flatMap(({ roles }) => roles))];

function endpointEntry(role: RoleName, { ports, shape }: PlanInput): [string, object | string][] {
  const advertised = roleOf(role).endpoint?.advertised;
  return advertised
    ? [[advertised.clusterFileKey, advertised.toEntry(`127.0.0.1:${ports.get(endpointPortKey(role))}`, shape.secure === true)]]
    : [];
}

/** Describes a failed start: the step, the reason, and the end of its log if there is one. */
export async function describeFailure(error: unknown): Promise<{ step: string; reason: string; log?: string; tail?: string }> {
  const { step = 'start', log } = (error instanceof ClusterError ? error.details : {}) as { step?: string; log?: string };
  const reason = error instanceof ClusterError ? error.reason : messageOf(error);
  if (!log) return { step, reason };
  const text = await readFile(log, 'utf8').catch(() => '');
  return { step, reason, log, tail: lastLines(text, 8) };
}
