/** Status of a database, as `feitian rds ls`, `rds status` and `health` show it. */
import { Routes } from '../../../services/dayu/client.ts';
import { DatabaseRecords, Keepers } from '../../../services/rds/client.ts';
import { applicationOf, type Database, lockPath, REMOVED_KEEP_MS } from '../../../services/rds/contract.ts';
import { buildMismatchFindings } from '../../../services/rds/core/build-mismatch.ts';
import { type Finding, findingsOf } from '../../../services/rds/core/findings.ts';
import { primaryOf } from '../../../services/rds/core/goals.ts';
import type { DatabaseInstance } from '../../../services/rds/keeper-contract.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatTime } from '../../terminal/units.ts';
import { activeWorkflow } from '../shared/active-workflow.ts';

export interface DatabaseStatus {
  name: string;
  /** `busy`: a workflow is changing the database. `down`: it accepts no writes. `troubled`: it works, but has `problems`. */
  state: 'ready' | 'troubled' | 'busy' | 'down';
  /** `host:port` */
  address: string;
  readAddress: string;
  primary?: string;
  /** The workflow that is changing the database, and its current step. */
  work?: { workflowId: string; step?: string };
  problems: Finding[];
  instances: DatabaseInstance[];
  record: Database;
}

export async function databaseStatus(connection: ClusterConnection, database: Database, dir: string): Promise<DatabaseStatus> {
  const { name, port, readPort } = database;
  const [instances, work, ports] = await Promise.all([
    new Keepers(connection).instances(database),
    activeWorkflow(connection, lockPath(name), dir),
    portProblems(connection, database),
  ]);
  const problems = [...ports, ...buildMismatchFindings(database, instances), ...findingsOf(database, instances, work !== undefined)];
  const state = work ? 'busy' : problems.some(({ stopsWrites }) => stopsWrites) ? 'down' : problems.length > 0 ? 'troubled' : 'ready';
  const host = connection.cluster.router?.http.replace(/:\d+$/, '') ?? 'ROUTER';
  const [address, readAddress] = [`${host}:${port}`, `${host}:${readPort}`];
  return { name, state, address, readAddress, primary: primaryOf(instances)?.node, work, problems, instances, record: database };
}

export async function allStatuses(connection: ClusterConnection, dir: string): Promise<DatabaseStatus[]> {
  return await Promise.all(
    (await new DatabaseRecords(connection.nuwa).list()).map((database) => databaseStatus(connection, database, dir)),
  );
}

async function portProblems({ nuwa }: ClusterConnection, { name, state }: Database): Promise<Finding[]> {
  if (state !== 'open') return [];
  const routes = new Routes(nuwa);
  if (Object.keys(await routes.ports(applicationOf(name))).length === 0)
    return [{ problem: 'its service was removed', advice: `start it again: feitian rds restart ${name}`, stopsWrites: true }];
  return (await routes.closedPorts(applicationOf(name))).map(({ host, port, reason }) => ({
    problem: `the router on ${host} cannot open port ${port}: ${reason}`,
    advice: 'end the program that has this port',
  }));
}

export function databaseTable(databases: readonly DatabaseStatus[]): string {
  if (databases.length === 0) return 'there are no databases; make one with: feitian rds create NAME';
  const rows = databases.map(({ name, state, address, primary, instances, record }) => {
    const running = instances.filter((each) => each.state === 'primary' || each.state === 'standby').length;
    const { version = String(record.version), disk } = instances.find(({ node }) => node === primary) ?? {};
    return [
      name,
      state,
      version,
      `${running} of ${record.instances}`,
      primary ?? '-',
      `${disk ? formatBytes(disk.usedBytes) : '?'} of ${formatBytes(record.diskBytes)}`,
      address,
    ];
  });
  return renderTable(['database', 'state', 'version', 'instances', 'primary', 'disk', 'address'], rows);
}

export function removedText(databases: readonly Database[]): string {
  if (databases.length === 0) return 'no removed database has backups';
  const rows = databases.map(({ name, id, removedAtMs = 0 }) => [
    name,
    id,
    formatTime(removedAtMs),
    formatTime(removedAtMs + REMOVED_KEEP_MS),
  ]);
  return renderTable(['database', 'id', 'removed', 'backups kept until'], rows);
}

export function statusText({ name, state, address, readAddress, work, problems, instances, record }: DatabaseStatus): string {
  const primary = primaryOf(instances);
  const rows = record.nodes.map((node) => {
    const instance = instances.find((each) => each.node === node);
    if (!instance) return [node, 'does not answer', '', '', '', ''];
    const standby = primary?.standbys?.find((each) => each.node === node);
    const { version = '', connections, disk } = instance;
    const use = [connections ? `${connections.open} of ${connections.max}` : '', disk ? formatBytes(disk.usedBytes) : ''];
    const lag = standby ? formatBytes(standby.lagBytes) : '';
    return [node, standby?.isSynchronous ? 'synchronous standby' : instance.state, version, lag, ...use];
  });
  const parameters = Object.entries(record.parameters).map(([parameter, value]) => `${parameter}=${value}`);
  const inventory = primary?.build?.inventory;
  const details = [
    ['address', `${address}, for reads ${readAddress}${record.pool ? ', through PgBouncer' : ''}`],
    ['size', `${record.cpu} cpu, ${formatBytes(record.memoryMiB * 1_048_576)} of memory, ${formatBytes(record.diskBytes)} of disk`],
    ['programs', primary?.build?.bin],
    ['parameters', parameters.join(' ')],
    ['extensions', inventory?.extensions.join(' ')],
    ['collations', inventory?.collations.map((each) => `${each.name} ${each.recorded}`).join(', ')],
    ['backups', `in ${record.backups ?? 'Pangu'}, kept for ${Math.round(record.keepMs / 8_640_000) / 10} days`],
    ['restorable', restorable(primary)],
    [
      'trial restore',
      primary?.backups?.check && `${formatTime(primary.backups.check.atMs)}, ${primary.backups.check.problem ? 'failed' : 'passed'}`,
    ],
  ];
  return sanitizeText(
    [
      `${name}: ${state}${work ? ` (${work.workflowId}: ${work.step ?? 'begins'})` : ''}`,
      ...details.flatMap(([what, text]) => (text ? [`  ${what!.padEnd(15)}${text}`] : [])),
      '',
      renderTable(['node', 'role', 'version', right('behind'), right('connections'), right('disk')], rows),
      ...problems.flatMap(({ problem, advice }) => ['', problem, `  ${advice}`]),
    ].join('\n'),
  );
}

/** The time ranges (`moments`) that point-in-time recovery can reach. */
function restorable(primary: DatabaseInstance | undefined): string {
  const ranges = primary?.backups?.moments;
  if (!ranges) return 'unknown';
  return ranges.map(({ fromMs, toMs }) => `${formatTime(fromMs)} to ${formatTime(toMs)}`).join(' and ') || 'nothing yet';
}
