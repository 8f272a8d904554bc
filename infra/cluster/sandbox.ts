/** The launcher's part of a secure cluster's sandbox: it finds out what the host allows, and hides Temporal. Each Tubo closes the other ports. */

import { createHash } from 'node:crypto';
import { realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import { systemClock } from '../../services/base/clock.ts';
import { createLogger } from '../../services/base/log.ts';
import { type Loop, startLoop } from '../../services/base/loop.ts';
import type { UserIds } from '../../services/base/run-program.ts';
import {
  allowsMounts,
  firewallProblem,
  installationPaths,
  REFRESH_MS,
  sandboxProblem,
  THIS_HOST,
  temporalChains,
  writeTable,
} from '../../services/sandbox/client.ts';
import { NO_FIREWALL } from '../../services/sandbox/contract.ts';
import { bypassProxyFor } from '../directory/foreign-settings.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { METADATA_IS_OPEN, serversIn } from '../roles/closed-addresses.ts';
import { removeFirewallTables } from '../supervisor/end-processes.ts';
import type { Isolation } from './options.ts';
import { readPorts } from './stable-port.ts';

/** Temporal's group ids lie between those of ECS guests and those of services. */
const FIRST_TEMPORAL_GROUP = 0x7100_0000;

export async function probeIsolation({ dir }: ClusterLayout): Promise<Isolation> {
  // The launcher opens the cluster's own directory later.
  const noSandbox = await sandboxProblem([dirname(dir), dirname(await realpath(dir)), ...installationPaths()]);
  const isRefused = process.env.FEITIAN_CLOSED_ADDRESSES === NO_FIREWALL;
  const noNamespaces = noSandbox ? undefined : await namespaceProblem(dir);
  return { noSandbox, noNamespaces, noFirewall: isRefused ? `FEITIAN_CLOSED_ADDRESSES is ${NO_FIREWALL}` : await firewallProblem() };
}

async function namespaceProblem(dir: string): Promise<string | undefined> {
  if (dir.startsWith('/tmp/')) return "the cluster's directory is in /tmp";
  return (await allowsMounts()) ? undefined : 'this host does not allow "unshare"';
}

export function describeIsolation({ noSandbox, noNamespaces, noFirewall }: Isolation): string[] {
  return [
    noSandbox && `the sandbox is off, because ${noSandbox}: the programs of every team can read all keys and data`,
    noNamespaces && `the sandbox has no namespaces, because ${noNamespaces}: programs share /tmp, and it may not hold a hostile one`,
    noFirewall &&
      `the firewall is off, because ${noFirewall}: every program and account on this host can use Temporal around the gate, and ${METADATA_IS_OPEN}`,
  ].filter((line): line is string => Boolean(line));
}

/** What `--sandbox` could not turn on in a cluster that is not secure. */
export async function describePlainSandbox(): Promise<string[]> {
  const problem = await firewallProblem();
  return problem === undefined ? [] : [`the sandbox has no firewall, because ${problem}: ${METADATA_IS_OPEN}`];
}

export const hasFirewall = ({ isolation }: { isolation?: Isolation }): boolean => isolation !== undefined && !isolation.noFirewall;

/** The loopback address of the cluster's Temporal, and the ids that the server needs there. Both stay the same, so that an upgrade keeps the server. */
export function hiddenTemporal({ dir }: Pick<ClusterLayout, 'dir'>): { host: string; runAs: UserIds } {
  const bytes = createHash('sha256')
    .update(dir)
    .digest()
    .subarray(0, 3)
    .map((byte) => 1 + (byte % 254));
  return { host: `127.${bytes.join('.')}`, runAs: { uid: 0, gid: FIRST_TEMPORAL_GROUP + Buffer.from(bytes).readUIntBE(0, 3) } };
}

const refreshing = new Map<string, Loop>();

/** Reserves the address of `hiddenTemporal` for root, until `removeFirewall`. Call it before the server starts. */
export async function hideTemporal(layout: ClusterLayout): Promise<void> {
  const { host, runAs } = hiddenTemporal(layout);
  const round = (): Promise<void> => writeTable(layout.dir, 'temporal', temporalChains(host, runAs.gid));
  await round();
  bypassProxyFor([host]);
  const log = createLogger({ role: 'launcher' });
  refreshing.set(layout.dir, startLoop({ name: 'firewall.refresh', intervalMs: REFRESH_MS, clock: systemClock, log, round }));
}

export async function removeFirewall(layout: ClusterLayout): Promise<void> {
  await refreshing.get(layout.dir)?.stop();
  await removeFirewallTables(layout);
}

interface Servers {
  layout: ClusterLayout;
  shape: { monitoring: boolean; isolation?: Isolation };
  nuwaServers: readonly { zookeeperPort: number }[];
}

/** The value of FEITIAN_CLOSED_ADDRESSES for the cluster's Tubos. The monitoring programs must have their ports. */
export function closedAddresses({ layout, shape, nuwaServers }: Servers, databaseUrl: string): string {
  if (shape.isolation?.noSandbox || shape.isolation?.noFirewall) return NO_FIREWALL;
  const { prometheus, alertmanager, grafana } = readPorts(layout.portsFile);
  const ports = [
    ...nuwaServers.map(({ zookeeperPort }) => zookeeperPort),
    ...(shape.monitoring ? [prometheus, alertmanager, grafana] : []),
  ];
  const { FEITIAN_TEMPORAL_UI: ui = '', FEITIAN_CLOSED_ADDRESSES: listed } = process.env;
  return [
    ...ports.flatMap((port) => (port ? `${THIS_HOST}:${port}` : [])),
    ...serversIn(databaseUrl, 5432),
    ...serversIn(ui, ui.startsWith('https:') ? 443 : 80),
    ...(listed ? [listed] : []),
  ].join(',');
}
