import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Command } from 'commander';
import { hasCode } from '../../../services/base/errors.ts';
import { isLoopback } from '../../../services/base/is-loopback.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { PAGES_ROUTE } from '../../../services/base/page-links.ts';
import { childrenOf } from '../../../services/dayu/client.ts';
import { NODES_PATH } from '../../../services/fuxi/contract.ts';
import { joinCluster } from '../../../services/nuwa/client.ts';
import { TABLE_FRONTENDS } from '../../../services/router/core/table-frontends.ts';
import { withoutPassword } from '../../cluster/database-url.ts';
import { commandIdentity } from '../../connect/identity.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { bypassProxyFor } from '../../directory/foreign-settings.ts';
import { hostFileOf } from '../../directory/host-file.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { writePrivateFile } from '../../directory/private-file.ts';
import { ROLES } from '../../roles/all.ts';
import { type RegisteredProcess, registeredProcesses } from '../../roles/registered-processes.ts';
import { temporalFromEnvironment } from '../../temporal-config.ts';
import { say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { requiresOption } from '../shared/requires-option.ts';
import { clusterCreatingVerb } from '../shared/verb.ts';

/** `feitian cluster-file`: writes the cluster.json that commands need to reach a cluster that `feitian up` did not start. */
export function register(program: Command): void {
  clusterCreatingVerb(
    program,
    'cluster-file',
    'write the cluster.json for a cluster on many hosts, from the variables of its processes and from what runs now',
    'feitian cluster-file --dir /root/feitian',
  )
    .option('--key <file>', 'the key with which commands act (default: <dir>/keys/admin.pem)')
    .option('--gate <host:port>', 'for a secure cluster: the gate, which the file names in place of Temporal')
    .option('--gate-ui <url>', "the address of the gate's Web UI")
    .option('--ca <file>', "the authorities of the cluster's certificates, as PEM (default: those of the system)")
    .hook('preAction', requiresOption('--gate', '--gate-ui', '--ca'))
    .addHelpText(
      'after',
      `\nIt needs ${REQUIRED_VARIABLES.join(', ')}. It also reads FEITIAN_CLUSTER, FEITIAN_TEMPORAL_UI and FEITIAN_TLS_….`,
    )
    .answer(writeClusterFile, ({ file }) => `wrote ${file}`);
}

const REQUIRED_VARIABLES = ['FEITIAN_NUWA', 'FEITIAN_DATABASE_URL', 'TEMPORAL_ADDRESS'];

type Flags = VerbOptions & Partial<Record<'key' | 'gate' | 'gateUi' | 'ca', string>>;

async function writeClusterFile({ dir, key, gate, gateUi, ca }: Flags): Promise<{ file: string }> {
  const layout = clusterLayoutOf(dir);
  if (existsSync(layout.homeFile))
    throw new UsageError(`${layout.dir} has a local cluster, whose cluster.json "feitian up" writes; choose another --dir`);
  if (existsSync(hostFileOf(layout.dir)))
    throw new UsageError(
      `${layout.dir} is the directory of a host, whose agent writes its cluster.json; on other computers, use "feitian login"`,
    );
  if (gate !== undefined && !/^[^/]+:\d+$/.test(gate)) throw new UsageError(`--gate must be host:port, not ${gate}`);
  if (ca !== undefined && !existsSync(ca)) throw new UsageError(`there is no file ${ca}`);
  const baseInfo = await fromEnvironment(layout.dir, resolve(key ?? layout.adminKey));
  bypassProxyFor(baseInfo.nuwa.kuafu);
  const identity = await commandIdentity(baseInfo);
  const { nuwa, leave } = await joinCluster({
    cluster: baseInfo.name,
    nuwa: baseInfo.nuwa.kuafu,
    creator: 'feitian',
    identity,
    log: silentLogger,
  }).catch((cause) => {
    if (identity || !hasCode(cause, 'Unauthenticated')) throw cause;
    throw new UsageError(`there is no key at ${baseInfo.admin.keyFile}; name the administrator's with --key`);
  });
  const [processes, nodes] = await Promise.all([registeredProcesses(nuwa), childrenOf(nuwa, NODES_PATH)]).finally(leave);
  const [runningGate] = addressesOf(processes, 'gate');
  if (runningGate && !gate) throw new UsageError(`this cluster has a gate; name it with --gate ${runningGate.address}`);
  const info: ClusterInfo = {
    ...baseInfo,
    nuwa: { ...baseInfo.nuwa, zookeeper: processes.flatMap(({ addresses }) => addresses.zookeeper?.address ?? []) },
    nodes: nodes.map(({ path, value }) => ({
      id: path.slice(NODES_PATH.length + 1),
      rack: JSON.parse(Buffer.from(value).toString()).rack,
    })),
    ...endpointsOf(processes),
    ...(gateUi && { pages: `${gateUi.replace(/\/+$/, '')}${PAGES_ROUTE}` }),
    ...(gate && { secure: true, temporal: { address: gate, namespace: baseInfo.temporal.namespace, ui: gateUi, ca: ca && resolve(ca) } }),
  };
  await mkdir(layout.dir, { recursive: true, mode: 0o700 });
  writePrivateFile(layout.clusterFile, `${JSON.stringify(info, undefined, 2)}\n`);
  return { file: layout.clusterFile };
}

async function fromEnvironment(dir: string, keyFile: string): Promise<ClusterInfo> {
  const { env } = process;
  const temporal = await temporalFromEnvironment(env, join(dir, 'tls'));
  const missing = REQUIRED_VARIABLES.filter((name) => (name === 'TEMPORAL_ADDRESS' ? !temporal : !env[name]));
  if (missing.length > 0)
    throw new UsageError(`set ${missing.join(' and ')} as for the cluster's processes; see "Multiple hosts" in docs/roles-by-hand.md`);
  const { FEITIAN_TLS_CERTIFICATE: certificate, FEITIAN_TLS_KEY: key, FEITIAN_TEMPORAL_UI: ui } = env;
  const tls = certificate && key ? { certificateFile: resolve(certificate), keyFile: resolve(key) } : undefined;
  const kuafu = env.FEITIAN_NUWA!.split(',').map((each) => `${tls ? 'tls://' : ''}${each.trim().replace(/^\w+:\/\//, '')}`);
  return {
    name: env.FEITIAN_CLUSTER || 'local',
    temporal: { address: temporal!.address, namespace: temporal!.namespace, ...(ui ? { ui } : {}) },
    postgres: { url: withoutPassword(env.FEITIAN_DATABASE_URL!) },
    nuwa: { kuafu, zookeeper: [] },
    nodes: [],
    processes: [],
    admin: { keyFile },
    ...(tls ? { tls } : {}),
  };
}

const addressesOf = (processes: readonly RegisteredProcess[], role: string) => processes.flatMap(({ addresses }) => addresses[role] ?? []);

/** With several OTS frontends, finds a router that can reach them all. A router may lack `--ca-file`, and cannot reach another host's loopback. */
export function routerForOts(processes: readonly RegisteredProcess[]): RegisteredProcess['addresses'][string] | undefined {
  const frontends = processes.flatMap(({ host, addresses: { ots } }) => (ots ? [{ host, ...ots }] : []));
  if (frontends.length < 2) return undefined;
  const reachesAll = (router: RegisteredProcess): boolean =>
    frontends.every(({ host, address, hasTls }) => !hasTls && (host === router.host || !isLoopback(address.replace(/:\d+$/, ''))));
  return addressesOf(processes.filter(reachesAll), 'router')[0];
}

/** Picks one address per user-facing role for cluster.json. Reports on stderr which it chose, and which roles have none. */
function endpointsOf(processes: readonly RegisteredProcess[]): Record<string, object | string> {
  const entries: Record<string, object | string> = {};
  for (const { name, endpoint, isOptional } of ROLES.values()) {
    if (isOptional && addressesOf(processes, name).length === 0) continue;
    if (!endpoint?.advertised) continue;
    const all = addressesOf(processes, name);
    const router = name === TABLE_FRONTENDS.role ? routerForOts(processes) : undefined;
    if (router) say(`${name}: the file has the router ${router.address}, which leads to all ${all.length} frontends`);
    const [first, ...others] = router ? [router] : all;
    if (!first) {
      say(`no ${name} runs at a fixed port, so the file has no address of ${endpoint.name}; run this again when one does`);
      continue;
    }
    if (others.length > 0) say(`${name}: the file has ${first.address}, and not ${others.map(({ address }) => address).join(', ')}`);
    entries[endpoint.advertised.clusterFileKey] = endpoint.advertised.toEntry(first.address, first.hasTls);
  }
  return entries;
}
