/** Pure functions that plan a local cluster: which processes it has, and the command and environment of each. The launcher starts them. */

import { PAGES_ROUTE } from '../../services/base/page-links.ts';
import { NO_DEVICES } from '../../services/fuxi/core/node/devices.ts';
import type { HostFiles } from '../../services/zhongkui/client.ts';
import type { SecurityConfig } from '../../services/zhongkui/contract.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { ROLE_NAMES, type RoleName, roleOf } from '../roles/all.ts';
import { anyRoleNeeds, certificatesEnv, commonSpec, SQL_THREADS, usesDatabase } from '../roles/process-spec.ts';
import { endpointSettings } from '../roles/settings.ts';
import { type ProcessSpec, processName } from '../supervisor/process-run.ts';
import { membersText, type NuwaServer } from './nuwa-servers.ts';
import type { ClusterShape } from './options.ts';

export interface PlanInput {
  layout: ClusterLayout;
  shape: ClusterShape;
  /** Program and first arguments with which a role is started. */
  entry: { command: string; args: readonly string[] };
  /** Environment of every process. */
  env: Readonly<Record<string, string | undefined>>;
  nuwaServers: readonly NuwaServer[];
  /** Identity and trusted issuers of each process, by its name. */
  security: ReadonlyMap<string, SecurityConfig>;
  /** Host certificate, in a cluster with TLS. */
  tls?: HostFiles;
  /** Port of each process that runs a single role other than Nuwa, by its name. */
  ports: ReadonlyMap<string, number>;
  /** Environment of roles that use Temporal. */
  temporalEnv: Readonly<Record<string, string | undefined>>;
  /** The Web UI of Temporal's server. */
  temporalUi?: string | undefined;
  /** Known when Postgres is ready. Only roles that use the database get it. */
  databaseUrl?: string;
  /** Additional targets that Shennong gives to Prometheus. */
  scrape?: string;
  /** What sandboxed programs must not reach. Only for the Tubos of a secure cluster. */
  closedAddresses?: string;
  /** Where Prometheus will listen, if it is installed. */
  prometheus?: string;
}

/** The key in `PlanInput.ports` of the port at which a role serves external clients. */
export const endpointPortKey = (role: RoleName): string => `${role}-endpoint`;
export const GATE_UI_PORT_KEY = 'gate-ui';

/** One process of a cluster and its roles. */
export interface PlannedProcess {
  /** Name of the process; the name of its role if it has only one. */
  name: string;
  roles: readonly RoleName[];
  node?: { id: string; rack: string };
}

/** All processes except Nuwa's: one per role, or with `shape.together` one for all masters and one per node. Zhongkui runs only with TLS. */
export function planProcesses(shape: ClusterShape): PlannedProcess[] {
  const isRequested: Partial<Record<RoleName, boolean>> = {
    'ecs-bridge': shape.ecsBridge,
    gate: shape.secure,
    // They have no login, so they would show files that these options protect from the host's other users.
    pages: !(shape.secure || shape.requireSubmitter || shape.fence),
  };
  const isEnabled = (role: RoleName): boolean =>
    role !== 'nuwa' &&
    (!roleOf(role).isOptional || isRequested[role] === true) &&
    (role !== 'zhongkui' || shape.tls === true) &&
    (!shape.storageOnly || roleOf(role).shutdownTier === 'storage');
  const roles = ROLE_NAMES.filter(isEnabled);
  if (!shape.together)
    return roles.flatMap((role) => {
      const planned = { name: role, roles: [role] };
      return roleOf(role).needs.node ? shape.nodes.map((node) => ({ ...planned, node })) : [planned];
    });
  // These keep their own process: Zhongkui has the key of the certificate authority, the gate must answer while the masters are busy, and the
  // ECS bridge may be unable to restart.
  const isolated: RoleName[] = roles.filter((role) => role === 'zhongkui' || role === 'gate' || role === 'ecs-bridge');
  const masters = roles.filter((role) => !roleOf(role).needs.node && !isolated.includes(role));
  const nodeRoles = roles.filter((role) => roleOf(role).needs.node);
  return [
    { name: 'masters', roles: masters },
    ...isolated.map((role) => ({ name: role, roles: [role] })),
    ...shape.nodes.map((node) => ({ name: 'node', roles: nodeRoles, node })),
  ];
}

export function plannedSpec(input: PlanInput, { name, roles, node }: PlannedProcess): ProcessSpec {
  const { layout, shape, nuwaServers, ports } = input;
  const scheme = schemeOf(input);
  const [role] = roles;
  const onlyRole = roles.length === 1 ? role : undefined;
  // In a process with several roles, each role gets any free port, and the same subdirectory as when it runs alone.
  const data = onlyRole ? layout.dataOf(onlyRole, node?.id) : node ? layout.nodeDirectory(node.id) : layout.dir;
  const port = onlyRole ? ports.get(processName(name, node?.id)) : 0;
  const pagesPort = ports.get(endpointPortKey('pages'));
  return {
    ...commonSpec(input, name, roles),
    ...(node ? { node: node.id } : {}),
    env: {
      ...commonEnv(input, processName(name, node?.id)),
      FEITIAN_DATA: data,
      FEITIAN_LISTEN: `${scheme}://127.0.0.1:${port}`,
      ...(anyRoleNeeds(roles, 'nuwa') ? { FEITIAN_NUWA: nuwaServers.map(({ port }) => `${scheme}://127.0.0.1:${port}`).join(',') } : {}),
      ...(usesDatabase(roles) ? { FEITIAN_DATABASE_URL: input.databaseUrl } : {}),
      ...(anyRoleNeeds(roles, 'temporal') ? input.temporalEnv : {}),
      ...(roles.includes('worker') && shape.requireSubmitter ? { FEITIAN_REQUIRE_SUBMITTER: 'on' } : {}),
      ...(roles.includes('worker') && pagesPort ? { FEITIAN_PAGES_URL: `http://127.0.0.1:${pagesPort}${PAGES_ROUTE}` } : {}),
      ...(roles.includes('tubo') && shape.fence ? { FEITIAN_SANDBOX: 'on' } : {}),
      ...(shape.sharedDirectories?.length ? { FEITIAN_SHARED_DIRECTORIES: shape.sharedDirectories.join(',') } : {}),
      ...(input.closedAddresses
        ? { FEITIAN_CLOSED_ADDRESSES: input.closedAddresses, FEITIAN_GATE_ADDRESS: `localhost:${ports.get(endpointPortKey('gate'))}` }
        : {}),
      ...(roles.includes('odps') ? { UV_THREADPOOL_SIZE: `${SQL_THREADS}` } : {}),
      ...(roles.includes('shennong') ? { FEITIAN_SCRAPE: input.scrape, FEITIAN_PROMETHEUS: input.prometheus } : {}),
      ...Object.fromEntries(roles.flatMap((each) => endpointVariable(each, ports))),
      ...(shape.secure ? certificatesEnv(layout, roles) : {}),
      ...(roles.includes('gate') ? gateEnv(input) : {}),
      ...(node && roles.includes('pangu-chunk') ? disksEnv(input, node.id) : {}),
      ...(node
        ? {
            FEITIAN_NODE: node.id,
            FEITIAN_RACK: node.rack,
            FEITIAN_CPU: `${shape.cpuPerNode}`,
            FEITIAN_MEMORY_MIB: `${shape.memoryMiBPerNode}`,
            ...gpusEnv(shape, node.id),
          }
        : {}),
    },
    log: layout.logOf(name, node?.id),
  };
}

export function nuwaSpec(input: PlanInput, { id, port, zookeeperPort }: NuwaServer): ProcessSpec {
  const { layout, nuwaServers } = input;
  return {
    ...commonSpec(input, 'nuwa', ['nuwa']),
    instance: id,
    env: {
      ...commonEnv(input, processName('nuwa', id)),
      FEITIAN_DATA: layout.dataOfNuwa(id),
      FEITIAN_LISTEN: `${schemeOf(input)}://127.0.0.1:${port}`,
      FEITIAN_NUWA_ID: id,
      FEITIAN_NUWA_MEMBERS: membersText(nuwaServers, schemeOf(input)),
      FEITIAN_ZOOKEEPER: `127.0.0.1:${zookeeperPort}`,
    },
    log: layout.logOf(id),
  };
}

function endpointVariable(role: RoleName, ports: PlanInput['ports']): [string, string][] {
  const { endpoint } = roleOf(role);
  return endpoint ? [[endpointSettings(endpoint).listen.variable, `127.0.0.1:${ports.get(endpointPortKey(role))}`]] : [];
}

const gateEnv = ({ ports, temporalUi }: PlanInput): ProcessSpec['env'] => ({
  FEITIAN_GATE_UI: `127.0.0.1:${ports.get(GATE_UI_PORT_KEY)}`,
  FEITIAN_TEMPORAL_UI: temporalUi,
});

/** Gives each GPU of the host to one node. A node that was added later gets none. */
function gpusEnv({ gpus = 0, nodes }: PlanInput['shape'], node: string): ProcessSpec['env'] {
  const own = Array.from({ length: gpus }, (_, device) => device).filter((device) => nodes[device % nodes.length]!.id === node);
  if (own.length > 0) return { FEITIAN_VIRTUAL: `gpu=${own.length}`, CUDA_VISIBLE_DEVICES: own.join(',') };
  return gpus > 0 ? { CUDA_VISIBLE_DEVICES: NO_DEVICES } : {};
}

function commonEnv({ env, layout, shape, security, tls }: PlanInput, name: string): ProcessSpec['env'] {
  const { identityFile, trustFile } = security.get(name)!;
  return {
    ...env,
    FEITIAN_DIR: layout.dir,
    FEITIAN_CLUSTER: shape.name,
    FEITIAN_IDENTITY: identityFile,
    FEITIAN_HTTP_TOKEN_FILE: layout.httpTokenFile,
    FEITIAN_TRUST: trustFile,
    ...(shape.secure ? { FEITIAN_SECURE: 'on' } : {}),
    ...(tls ? { FEITIAN_TLS_CERTIFICATE: tls.certificateFile, FEITIAN_TLS_KEY: tls.keyFile } : {}),
  };
}

/** Threads for file operations per disk of a chunk server, so that a slow disk does not block the others. */
const THREADS_PER_DISK = 4;

function disksEnv({ layout, shape }: PlanInput, node: string): ProcessSpec['env'] {
  if (shape.disks === undefined) return {};
  const disks = layout.disksOf(node, shape.disks);
  return { FEITIAN_DISKS: disks.join(','), UV_THREADPOOL_SIZE: `${4 + THREADS_PER_DISK * (disks.length - 1)}` };
}

const schemeOf = ({ tls }: PlanInput): 'tcp' | 'tls' => (tls ? 'tls' : 'tcp');
