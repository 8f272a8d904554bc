/** Status of a guest (VM or container), as `ecs ls` and `ecs status` show it. */
import { Routes } from '../../../services/dayu/client.ts';
import { Guests, Keepers } from '../../../services/ecs/client.ts';
import { applicationOf, type Guest, type Kind, kindOf, lockPath, MIB, OUTSIDE } from '../../../services/ecs/contract.ts';
import { type GuestState, problemsOf, stateOf, unfinishedMessage } from '../../../services/ecs/core/findings.ts';
import { sshPortOf } from '../../../services/ecs/core/service.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { sanitizeLine, sanitizeText } from '../../terminal/sanitize.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatTime } from '../../terminal/units.ts';
import { type ActiveWorkflow, activeWorkflow } from '../shared/active-workflow.ts';

export interface GuestStatus {
  name: string;
  state: GuestState;
  kind: Kind;
  node: string | null;
  /** The router's `host:port` for SSH. Null if no rule opens the port, or the cluster has no router. */
  ssh: string | null;
  address: string;
  problems: string[];
  bootedAtMs?: number | undefined;
  /** Bytes sent so far by a running migration. */
  sentBytes?: number | undefined;
  work?: ActiveWorkflow | undefined;
  record: Guest;
}

export function routerAddress({ router }: ClusterInfo, port: number | undefined): string | null {
  return router && port !== undefined ? `${router.http.slice(0, router.http.lastIndexOf(':'))}:${port}` : null;
}

/**
 * Combines a guest's record with the state of its keeper and router ports. A `phase` (creating, removing) with no running workflow is reported as
 * unfinished.
 */
export async function guestStatus(connection: ClusterConnection, record: Guest, dir: string): Promise<GuestStatus> {
  const { name, engine, node = null, address } = record;
  const [keeper, closedPorts] = await Promise.all([
    new Keepers(connection).status(record),
    new Routes(connection.nuwa).closedPorts(applicationOf(name)),
  ]);
  const isAbandoned = record.phase !== undefined && !(await activeWorkflow(connection, lockPath(name), dir));
  const unfinished = isAbandoned && (await new Guests(connection.nuwa).find(name))?.phase ? [unfinishedMessage(record)] : [];
  const closed = closedPorts.map(({ host, port, reason }) => `the router on ${host} cannot open port ${port}: ${reason}`);
  return {
    ...{
      name,
      state: stateOf(record, keeper),
      kind: kindOf(engine),
      node,
      ssh: routerAddress(connection.cluster, sshPortOf(record)),
      address,
    },
    problems: [...unfinished, ...problemsOf(record, keeper, Date.now()), ...closed],
    ...{ bootedAtMs: keeper?.boot?.atMs, sentBytes: keeper?.sentBytes, record },
  };
}

export async function allStatuses(connection: ClusterConnection, dir: string): Promise<GuestStatus[]> {
  return await Promise.all((await new Guests(connection.nuwa).list()).map((record) => guestStatus(connection, record, dir)));
}

const kindText = ({ engine }: Guest): string => (engine === 'emulation' ? 'vm (emulated)' : kindOf(engine));

export function guestTable(guests: readonly GuestStatus[]): string {
  if (guests.length === 0) return 'there are no guests; make one with: feitian ecs create NAME --image debian';
  const rows = guests.map(({ name, state, node, address, ssh, record }) => [
    ...[name, state, kindText(record), node ?? '-'],
    ...[String(record.cpu), formatBytes(record.memoryMiB * MIB), formatBytes(record.diskBytes), address, ssh ?? '-'],
  ]);
  const table = renderTable(['guest', 'state', 'kind', 'node', right('cpu'), right('memory'), right('disk'), 'address', 'ssh'], rows);
  const problems = guests.flatMap(({ name, problems }) => problems.map((problem) => sanitizeLine(`${name}: ${problem}`)));
  return [table, ...(problems.length > 0 ? ['', ...problems] : [])].join('\n');
}

/** Formats `ecs status`. `ports` are the inbound firewall rules, and `reaches` the outbound ones; OUTSIDE means all clients of the router. */
export function statusText({ name, state, node, ssh, problems, bootedAtMs, sentBytes, work, record }: GuestStatus): string {
  const { cpu, memoryMiB, diskBytes, ports, reaches, snapshots } = record;
  const rules = [
    ...ports.flatMap(({ port, from, routerPort }) => [
      ...(routerPort === undefined ? [] : [`${OUTSIDE} to ${name}:${port}, at port ${routerPort} of the router`]),
      ...from.map((other) => `${other} to ${name}:${port}`),
    ]),
    ...reaches.map(({ network, port }) => `${name} to ${network}:${port}`),
  ];
  const details: [string, (string | null | undefined | false)[]][] = [
    ['kind', [`${kindText(record)}, from ${record.origin}`]],
    ['node', [node && `${node}${bootedAtMs === undefined ? '' : `, booted ${formatTime(bootedAtMs)}`}`]],
    ['moving to', [record.moveTo && `${record.moveTo}, ${formatBytes(sentBytes ?? 0)} sent`]],
    ['size', [`${cpu} cpu, ${formatBytes(memoryMiB * MIB)} of memory, ${formatBytes(diskBytes)} of disk`]],
    ['group', [record.group]],
    ['made by', [`${record.user}, in the quota group ${record.quotaGroup}`]],
    ['address', [record.address]],
    ['ssh', [ssh]],
    ['rules', rules],
    ['snapshots', snapshots.map((each) => `${each.name} (${formatTime(each.atMs)})`)],
  ];
  return sanitizeText(
    [
      `${name}: ${state}${work ? ` (${work.workflowId}: ${work.step ?? 'begins'})` : ''}`,
      ...details.flatMap(([what, lines]) => lines.filter(Boolean).map((line, i) => `  ${(i === 0 ? what : '').padEnd(11)}${line}`)),
      ...problems.flatMap((problem) => ['', problem]),
    ].join('\n'),
  );
}
