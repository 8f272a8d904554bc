/** Where a host's servers listen for users, and the addresses that people and programs get. */
import { readFileSync } from 'node:fs';
import { PORT_RANGE_VARIABLE } from '../../services/base/bind-port.ts';
import { tryOr } from '../../services/base/errors.ts';
import { PAGES_ROUTE } from '../../services/base/page-links.ts';
import { nuwaAddress } from '../../services/hosts/client.ts';
import { type Member, PORTS, ROLE_PORTS } from '../../services/hosts/contract.ts';
import { ossRole } from '../../services/oss/role.ts';
import { REGION } from '../../services/ots/core/describe.ts';
import { rangeText } from '../../services/sandbox/client.ts';
import type { ClusterInfo } from '../directory/cluster-file.ts';
import { controlOf, type Host } from '../directory/host-file.ts';
import { temporalClientConfig } from '../temporal-server/on-host.ts';
import { type RoleName, roleOf } from './all.ts';
import { endpointSettings } from './settings.ts';

export const LOOPBACK = '127.0.0.1';

/** For the agent and all its processes. */
export const ROLE_PORTS_ENV: Record<string, string> = { [PORT_RANGE_VARIABLE]: rangeText(ROLE_PORTS) };

/** These listen at the addresses of the control hosts. The balancer offers the same ports on the loopback address of every host. */
export const BALANCED_ROLES = ['gate', 'oss', 'ots', 'odps'] as const satisfies RoleName[];

export function endpointsEnv({ member: { address } }: Host, roles: readonly string[]): Record<string, string> {
  const variableOf = (role: RoleName): string => endpointSettings(roleOf(role).endpoint!).listen.variable;
  const balanced = BALANCED_ROLES.filter((role) => roles.includes(role));
  return {
    ...ROLE_PORTS_ENV,
    ...Object.fromEntries(balanced.map((role) => [variableOf(role), `${address}:${PORTS[role]}`])),
    ...(roles.includes('router') && { [variableOf('router')]: `0.0.0.0:${PORTS.router}` }),
    ...(roles.includes('gate') && { FEITIAN_GATE_UI: `${address}:${PORTS.gateUi}` }),
    ...(roles.includes('tubo') && { FEITIAN_GATE_ADDRESS: `localhost:${PORTS.gate}` }),
  };
}

/** S3 and OTS at an address. At LOOPBACK they work on every host, whichever other host is lost. */
export function storageEndpoints({ variables }: Host, address: string): Required<Pick<ClusterInfo, 'oss' | 'ots'>> {
  const { schema, variable } = ossRole.settings.region;
  return {
    oss: { endpoint: `https://${address}:${PORTS.oss}`, region: schema.parse(variables[variable] || undefined) },
    ots: { endpoint: `https://${address}:${PORTS.ots}`, region: REGION },
  };
}

/** A host's `cluster.json`. A control host names its own servers, and any other host its balancer, so neither depends on one other host. */
export function hostClusterInfo(host: Host, members: readonly Member[]): ClusterInfo {
  const { cluster, control, member, layout } = host;
  const own = controlOf(host)?.address;
  const hosts = control.map(({ address }) => address);
  return {
    name: cluster,
    hosts,
    temporal: {
      address: `${own ?? 'localhost'}:${PORTS.gate}`,
      namespace: temporalClientConfig(host).namespace,
      ui: `https://${own ?? hosts[0]}:${PORTS.gateUi}`,
      ca: layout.caFile,
    },
    pages: `https://${own ?? hosts[0]}:${PORTS.gateUi}${PAGES_ROUTE}`,
    postgres: { url: `postgres://feitian@${LOOPBACK}:${PORTS.postgresBalanced}/feitian` },
    nuwa: { kuafu: control.map(nuwaAddress), zookeeper: hosts.map((address) => `${address}:${PORTS.zookeeper}`) },
    nodes: members.map(({ name, rack }) => ({ id: name, rack })),
    processes: [],
    router: { http: `${member.address}:${PORTS.router}`, tls: true },
    ...storageEndpoints(host, own ?? LOOPBACK),
    sql: { address: `${own ?? LOOPBACK}:${PORTS.odps}`, ...sqlLogin(host) },
    admin: { keyFile: layout.adminKey },
    tls: layout.machine,
    secure: true,
    fence: true,
  };
}

/** Only control hosts have the administrator's access key. */
function sqlLogin({ layout }: Host): { user?: string; passwordFile?: string } {
  return tryOr(() => ({ user: JSON.parse(readFileSync(layout.sqlKeyFile, 'utf8')).accessKeyId, passwordFile: layout.sqlPasswordFile }), {});
}
