/** `feitian status` in a cluster of hosts. */
import { hasCode, messageOf } from '../../../services/base/errors.ts';
import { PORTS } from '../../../services/hosts/contract.ts';
import type { ComputeReport, HostReport } from '../../../services/hosts/status-contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { commandIdentity } from '../../connect/identity.ts';
import { type HostsCluster, readClusterReport } from '../../operations/hosts-cluster.ts';
import { withNpxPrefix } from '../../terminal/action.ts';
import { type ResultWithText, resultWithText } from '../../terminal/answer.ts';
import { colors as pc } from '../../terminal/colors.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes } from '../../terminal/units.ts';
import { describeStillPaused } from '../backup/paused-view.ts';
import { describeMissingServices } from '../dayu/missing-services.ts';
import { abandonAfter } from '../shared/abandon.ts';
import { describeRunningUpgrade } from './running-upgrade.ts';
import { shownAddresses } from './shown-addresses.ts';

const DETAILS_MS_MAX = 6_000;
/** `--json` has all. */
const EXCEPTIONS_SHOWN_MAX = 10;
const COMPUTE_SHOWN_MAX = 20;

export async function hostsStatus(dir: string, cluster: HostsCluster): Promise<ResultWithText> {
  const { info } = cluster;
  const hasKey = (await commandIdentity(info)) !== undefined;
  const reporting = readClusterReport(cluster);
  const details = (what: string, lines: Promise<string[]>): Promise<string[]> =>
    abandonAfter(DETAILS_MS_MAX, lines, reporting).catch((error) =>
      hasCode(error, 'PermissionDenied', 'Unauthenticated') ? [] : [`the state of ${what} is unknown: ${messageOf(error)}`],
    );
  const upgrading = hasKey ? withClusterConnection(dir, ({ nuwa }) => describeRunningUpgrade(nuwa)) : Promise.resolve([]);
  const [report, upgrade, missing, paused] = await Promise.all([
    reporting,
    // If Nuwa does not answer, the report says so.
    abandonAfter(DETAILS_MS_MAX, upgrading, reporting).catch(() => []),
    details(
      'the services',
      hasKey ? withClusterConnection(dir, (connection) => describeMissingServices(connection, dir)) : Promise.resolve([]),
    ),
    details('paused work', describeStillPaused(dir)),
  ]);
  const { summary, hosts, computeHosts = [], problems, exceptions, survives, survivesWanted, isAvailable } = report;
  if (!isAvailable) process.exitCode = 1;

  const colour = !isAvailable ? pc.red : survives < survivesWanted ? pc.yellow : pc.green;
  const more = exceptions.length - EXCEPTIONS_SHOWN_MAX;
  const head = [
    colour(summary),
    ...upgrade.map((line) => pc.yellow(line)),
    ...exceptions.slice(0, EXCEPTIONS_SHOWN_MAX).map((each) => `  except: ${sanitizeLine(each)}`),
    ...(more > 0 ? [`  and ${more} more: feitian status --json`] : []),
    ...(isAvailable && hosts.length < 3 ? ['three hosts survive the loss of one; to add a host: feitian token'] : []),
  ];
  const addresses = [
    ...(info
      ? [
          { label: 'Web UI', text: info.temporal.ui },
          { label: 'Temporal', text: `${info.temporal.address} (namespace ${info.temporal.namespace})` },
          ...shownAddresses(info),
          { label: 'CA file', text: info.temporal.ca },
        ]
      : []),
    { label: 'Grafana', text: tunnelTo(hosts, 'grafana') },
    { label: 'Prometheus', text: tunnelTo(hosts, 'prometheus') },
    { label: 'Alerts', text: tunnelTo(hosts, 'alertmanager') },
  ].flatMap(({ label, text }) => (text ? `${label.padEnd(10)} ${text}` : []));
  const warnings = [...problems.map(({ problem, advice }) => `${problem}; ${advice}`), ...missing, ...paused];
  const parts = [
    head,
    [hostsTable(hosts)],
    describeCompute(computeHosts),
    addresses,
    warnings.map((line) => pc.yellow(sanitizeLine(line))),
  ];
  const text = parts
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
  return resultWithText(withNpxPrefix(text), { ...info, dir, ...report, upgrade, missing, paused });
}

const hostsTable = (hosts: readonly HostReport[]): string =>
  renderTable(
    ['host', 'address', { title: 'state', coloured: true }, 'version', right('free'), 'roles'],
    hosts.map(({ name, address, state, status, isControl, duties }) => [
      name,
      address,
      (state === 'up' ? pc.green : state === 'down' ? pc.red : pc.yellow)(state),
      status?.version ?? '',
      status ? formatBytes(status.disk.freeBytes) : '',
      [isControl ? 'control' : 'node', ...duties].join(', '),
    ]),
  );

function describeCompute(hosts: readonly ComputeReport[]): string[] {
  if (hosts.length === 0) return [];
  const rows = hosts.slice(0, COMPUTE_SHOWN_MAX).map(({ name, address, state }) => [name, address, state]);
  const more = hosts.length - rows.length;
  return [renderTable(['compute host', 'address', 'state'], rows), ...(more > 0 ? [`and ${more} more: feitian status --json`] : [])];
}

/** These programs show everything to whoever reaches them, so their ports are closed to all but the hosts. */
function tunnelTo(hosts: readonly HostReport[], program: 'grafana' | 'prometheus' | 'alertmanager'): string | undefined {
  const host = hosts.find(({ status }) => status?.processes.some(({ name, state }) => name === program && state === 'ready'));
  const port = PORTS[program];
  return (
    host &&
    `http://localhost:${port} after: ssh -L ${port}:${program === 'grafana' ? '127.0.0.1' : host.address}:${port} root@${host.address}`
  );
}
