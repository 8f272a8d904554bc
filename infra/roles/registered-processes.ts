/** Lists a cluster's processes from their metrics registrations in Nuwa. A process that dies or hangs disappears after 5 s. */
import { ignoreCodes } from '../../services/base/errors.ts';
import { reachableHost } from '../../services/base/reachable-host.ts';
import { type NuwaClient, parseServiceInfo, SERVICES_PATH } from '../../services/nuwa/contract.ts';
import type { RoleConfig } from '../../services/roles/config-contract.ts';
import { METRICS_SERVICE } from '../../services/shennong/contract.ts';

export interface RegisteredProcess {
  roles: string[];
  node?: string | undefined;
  pid?: number | undefined;
  /** Older versions report neither `host` nor `version`. `sinceMs` is when the process registered. */
  host?: string | undefined;
  version?: string | undefined;
  sinceMs: number;
  /** Client endpoints by role, plus `zookeeper` for Nuwa's ZooKeeper port. */
  addresses: Record<string, { address: string; hasTls: boolean }>;
}

const ADDRESS_PREFIX = 'at.';

/** The attributes that a process registers for its `addresses`. A port that the system chose is left out: it changes with each start. */
export function clientAddresses(roles: readonly string[], configs: readonly RoleConfig[]): Record<string, string> {
  const attributes: Record<string, string> = {};
  const add = (name: string, listen: string | undefined, hasTls = false): void => {
    const [, host, port] = /^\[?(.*?)\]?:([1-9]\d*)$/.exec(listen ?? '') ?? [];
    if (host !== undefined) attributes[ADDRESS_PREFIX + name] = `${hasTls ? 'tls' : 'tcp'}://${reachableHost(host)}:${port}`;
  };
  for (const [index, { endpoint, nuwaServer }] of configs.entries()) {
    add(roles[index]!, endpoint?.listen, endpoint?.tls !== undefined);
    add('zookeeper', nuwaServer?.zookeeper);
  }
  return attributes;
}

export async function registeredProcesses(nuwa: Pick<NuwaClient, 'list'>): Promise<RegisteredProcess[]> {
  const listed = await nuwa.list(`${SERVICES_PATH}/${METRICS_SERVICE}`).catch(ignoreCodes('NoNode'));
  const all = (listed?.children ?? []).map(({ value, createdAtMs }): RegisteredProcess => {
    const { node, pid, attributes } = parseServiceInfo(value);
    const { role = 'unknown', host, version, ...others } = attributes as Record<string, string | undefined>;
    const named = Object.entries(others).filter(([name]) => name.startsWith(ADDRESS_PREFIX));
    const addresses = named.map(([name, url]) => [
      name.slice(ADDRESS_PREFIX.length),
      { address: url!.slice('tcp://'.length), hasTls: url!.startsWith('tls') },
    ]);
    return { roles: role.split('+'), node, pid, host, version, sinceMs: createdAtMs, addresses: Object.fromEntries(addresses) };
  });
  const order = ({ roles, node = '', host = '' }: RegisteredProcess): string => `${node} ${roles.join()} ${host}`;
  return all.sort((a, b) => order(a).localeCompare(order(b), 'en', { numeric: true }));
}
