/** Which processes a host runs, and the command and environment of each. */
import { nuwaAddress } from '../../services/hosts/client.ts';
import { PORTS } from '../../services/hosts/contract.ts';
import { controlOf, type Host } from '../directory/host-file.ts';
import { databaseUrl } from '../postgres/on-host.ts';
import type { RoleName } from '../roles/all.ts';
import { endpointsEnv } from '../roles/host-endpoints.ts';
import { anyRoleNeeds, certificatesEnv, commonSpec, SQL_THREADS, usesDatabase } from '../roles/process-spec.ts';
import type { ProcessSpec } from '../supervisor/process-run.ts';
import { STOP_TIERS } from '../supervisor/process-run.ts';
import { temporalClientEnv, temporalEnv } from '../temporal-server/on-host.ts';
import { engineRevision } from './engine-revision.ts';
import { assignVariables } from './environment.ts';
import { CLOSED_TO_PROGRAMS } from './firewall.ts';
import { securityOf } from './keys/host-keys.ts';
import { shennongEnv } from './monitoring.ts';

type Environment = ProcessSpec['env'];

export interface HostProcess {
  name: string;
  roles: readonly RoleName[];
  /** What must answer, on any host, before the process starts. */
  after: 'nothing' | 'nuwa' | 'postgres' | 'temporal';
  isOnEveryHost?: true;
  env?(host: Host): Environment;
}

/** In the order of their start. They stop in reverse. */
const PROCESSES: readonly HostProcess[] = [
  { name: 'nuwa', roles: ['nuwa'], after: 'nothing', env: nuwaEnv },
  { name: 'postgres', roles: ['postgres'], after: 'nuwa' },
  { name: 'balancer', roles: ['balancer'], after: 'nuwa', isOnEveryHost: true },
  { name: 'temporal', roles: ['temporal'], after: 'postgres', env: temporalEnv },
  { name: 'masters', roles: ['pangu-master', 'fuxi-master', 'dayu-master', 'worker', 'shennong'], after: 'temporal', env: shennongEnv },
  { name: 'frontends', roles: ['oss', 'ots', 'odps'], after: 'temporal', env: () => ({ UV_THREADPOOL_SIZE: `${SQL_THREADS}` }) },
  { name: 'gate', roles: ['gate'], after: 'temporal', env: () => ({ FEITIAN_TEMPORAL_UI: `http://127.0.0.1:${PORTS.temporalUi}` }) },
  { name: 'router', roles: ['router'], after: 'nuwa', isOnEveryHost: true },
  { name: 'node', roles: ['pangu-chunk', 'tubo'], after: 'temporal', isOnEveryHost: true, env: nodeEnv },
];

export function processesOf(host: Host): HostProcess[] {
  const planned = PROCESSES.filter(({ isOnEveryHost }) => isOnEveryHost || controlOf(host));
  return host.member.isCompute ? planned.map((each) => ({ ...each, roles: each.roles.filter((role) => role !== 'pangu-chunk') })) : planned;
}

export function specOf(host: Host, planned: HostProcess, env: Environment): ProcessSpec {
  const { layout, member } = host;
  const { name, roles } = planned;
  const { identityFile, trustFile } = securityOf(host, name);
  return {
    ...commonSpec({ entry: { command: process.execPath, args: [host.program] } }, name, roles),
    stopTier: STOP_TIERS.work + PROCESSES.length - PROCESSES.findIndex((each) => each.name === name),
    // A new standby is ready when it has copied the whole database.
    ...(name === 'postgres' && { readyMsMax: 86_400_000 }),
    revision: engineRevision(name, host),
    log: layout.logOf(name),
    env: {
      ...assignVariables({ ...env }, host.variables),
      ...listenEnv(host, 0),
      FEITIAN_DIR: layout.dir,
      FEITIAN_DATA: layout.dataOf(name),
      FEITIAN_CLUSTER: host.cluster,
      FEITIAN_NODE: member.name,
      FEITIAN_RACK: member.rack,
      FEITIAN_NUWA: host.control.map(nuwaAddress).join(','),
      FEITIAN_METRICS: `${member.address}:0`,
      FEITIAN_SECURE: 'on',
      ...(member.isCompute && { FEITIAN_COMPUTE: 'on' }),
      FEITIAN_IDENTITY: identityFile,
      FEITIAN_TRUST: trustFile,
      FEITIAN_HTTP_TOKEN_FILE: layout.httpTokenFile,
      FEITIAN_TLS_CERTIFICATE: layout.machine.certificateFile,
      FEITIAN_TLS_KEY: layout.machine.keyFile,
      ...certificatesEnv(layout, roles),
      ...(usesDatabase(roles) && { FEITIAN_DATABASE_URL: databaseUrl(host) }),
      ...(anyRoleNeeds(roles, 'temporal') && temporalClientEnv(host)),
      ...endpointsEnv(host, roles),
      ...planned.env?.(host),
    },
  };
}

const listenEnv = ({ member }: Host, port: number): Environment => ({ FEITIAN_LISTEN: `tls://${member.address}:${port}` });

function nuwaEnv(host: Host): Environment {
  const own = controlOf(host)!;
  return {
    ...listenEnv(host, PORTS.nuwa),
    FEITIAN_DATA: host.layout.dataOfNuwa(own.nuwaId),
    FEITIAN_NUWA_ID: own.nuwaId,
    FEITIAN_ZOOKEEPER: `${own.address}:${PORTS.zookeeper}`,
    // Without members, a server that has no files waits for the group, and never begins another one.
    ...(host.isFounding && { FEITIAN_NUWA_MEMBERS: `${own.nuwaId}=${nuwaAddress(own)}` }),
  };
}

function nodeEnv({ layout, member, variables }: Host): Environment {
  return {
    // A process with several roles gives each a directory below this one.
    FEITIAN_DATA: member.isCompute ? layout.dataOf('tubo', member.name) : layout.nodeDirectory(member.name),
    FEITIAN_SANDBOX: 'on',
    FEITIAN_CLOSED_ADDRESSES: [CLOSED_TO_PROGRAMS, variables.FEITIAN_CLOSED_ADDRESSES || []].flat().join(','),
  };
}
