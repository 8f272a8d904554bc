/** Formats services, rollouts and history for `feitian dayu`. A placement is the version and configuration that is assigned to one node. */

import type { Instance } from '../../../services/dayu/agent-contract.ts';
import type { Application, HistoryEntry, Placement, RolloutProgress, RolloutRecord } from '../../../services/dayu/contract.ts';
import { byUser, describeChange, oneLine } from '../../../services/dayu/core/details.ts';
import { withNpxPrefix } from '../../terminal/action.ts';
import { colors as pc } from '../../terminal/colors.ts';
import { sanitizeLine, sanitizeText } from '../../terminal/sanitize.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatMs, formatTime } from '../../terminal/units.ts';
import { instanceName } from './instance-logs.ts';
import { describeTraffic } from './traffic-view.ts';

export interface ListedApplication extends Application {
  /** Differences from the desired state, each with advice. */
  problems: string[];
}

/** The output of `feitian dayu status <application>`. */
export interface ApplicationStatus extends ListedApplication {
  instances: Instance[];
  /** Nodes whose agent did not answer. */
  silent: string[];
  /** Progress of the running rollout; absent when no worker answers. */
  progress?: RolloutProgress;
  /** Set if the rollout's workflow ended without reporting that to the master: how or when it ended, such as TERMINATED. */
  endedUnsaid?: string;
}

export function describeApplication(status: ApplicationStatus, nowMs: number): string {
  const { application, releases, configuration, rollout, progress, endedUnsaid } = status;
  const values = variablesOf(configuration);
  const parts = [
    `application    ${application}\nconfiguration  ${configuration.version}${values.length > 0 ? `: ${sanitizeLine(values.join(' '))}` : ''}`,
    `${pc.bold('releases')}\n${releaseTable(releases)}`,
    `${pc.bold('nodes')}\n${nodeTable(status)}`,
  ];
  const older = [...new Set(status.placements.map((placement) => placement.configuration))].filter(
    (each) => each !== configuration.version,
  );
  if (older.length > 0)
    parts.push(`Its nodes have configuration ${older.join(' and ')}. The next deploy or restart gives them ${configuration.version}.`);
  const traffic = describeTraffic(status);
  if (traffic) parts.push(traffic);
  if (rollout) parts.push(`${pc.bold('rollout')}\n${describeRollout(rollout, nowMs)}`);
  if (endedUnsaid)
    parts.push(
      `Its workflow ended without finishing the rollout (${endedUnsaid.toLowerCase()}). The nodes are as it left them. You can start another rollout.`,
    );
  if (progress) parts.push(`${rolloutPhase(progress)}\n${rolloutTable(progress)}`);
  return [...parts, ...problemLines([status])].join('\n\n');
}

const problemLines = (applications: readonly ListedApplication[]): string[] =>
  applications.flatMap(({ problems }) => problems.map((line) => pc.yellow(withNpxPrefix(sanitizeLine(line)))));

/** The configuration as text, such as `GREETING=hi` and `PASSWORD=(encrypted)`. */
export function variablesOf({ values, secrets }: Application['configuration']): string[] {
  return Object.entries({ ...values, ...secrets }).map(([name, value]) => `${name}=${value}`);
}

function releaseTable(releases: Application['releases']): string {
  const columns = ['version', right('size'), 'digest', 'registered'] as const;
  return renderTable(
    columns,
    releases.map(({ version, bytes, digest, createdAtMs }) => [version, formatBytes(bytes), digest.slice(0, 12), formatTime(createdAtMs)]),
  );
}

/** Shows each node's desired version (column `placed`) beside the versions that its instances run (`runs`), with the reason (`why`). */
function nodeTable({ placements, instances }: ApplicationStatus): string {
  const nodes = [...new Set([...placements.map(({ node }) => node), ...instances.map(({ node }) => node)])];
  if (nodes.length === 0) return 'it runs on no node';
  const columns = ['node', 'placed', 'since', 'role', 'runs', { title: 'state', coloured: true }, 'why'] as const;
  const rows = nodes.flatMap((node) => {
    const placement = placements.find((each) => each.node === node);
    const here = instances.filter((each) => each.node === node);
    const placed = [node, placement?.version ?? '(nothing)', placement ? formatTime(placement.sinceMs) : ''];
    return here.length === 0
      ? [[...placed, '', '(nothing)', '', placementReason(placement)]]
      : here.map((instance) => [...placed, ...instanceCells(instance, placement)]);
  });
  return renderTable(columns, rows);
}

function instanceCells(instance: Instance, placement: Placement | undefined): string[] {
  const { version, state, restarts, message } = instance;
  const restarted = restarts > 0 ? `, ${restarts} restart${restarts === 1 ? '' : 's'}` : '';
  const isHealthy = state === 'healthy';
  return [
    instanceName(instance),
    version,
    `${isHealthy ? pc.green(state) : pc.yellow(state)}${restarted}`,
    isHealthy || !message ? placementReason(placement) : oneLine(message),
  ];
}

const placementReason = (placement: Placement | undefined): string => oneLine(placement?.why ?? '');

export function describeRollout(
  { workflowId, version, user, state, reason, startedAtMs, endedAtMs }: RolloutRecord,
  nowMs: number,
): string {
  const took = formatMs((endedAtMs ?? nowMs) - startedAtMs);
  const lines = [
    `${workflowId}: ${version}${byUser(sanitizeLine(user))}, ${colourOf(state)}${endedAtMs ? ` at ${formatTime(endedAtMs)} after` : ' for'} ${took}`,
  ];
  if (reason) lines.push(sanitizeText(reason));
  return lines.join('\n');
}

function colourOf(state: string): string {
  if (state === 'done' || state === 'unchanged') return pc.green(state);
  return state === 'running' ? state : pc.yellow(state);
}

export function rolloutTable({ nodes }: RolloutProgress): string {
  const columns = ['node', right('wave'), 'from → to', { title: 'state', coloured: true }, 'message'] as const;
  return renderTable(
    columns,
    Object.entries(nodes).map(([node, { wave, from, to, state, message = '' }]) => [
      node,
      String(wave),
      describeChange(from, to),
      state === 'healthy' ? pc.green(state) : state === 'failed' ? pc.red(state) : state,
      oneLine(message),
    ]),
  );
}

/** Such as `rolling, wave 2/3`. */
export function rolloutPhase({ phase, wave, waves }: RolloutProgress): string {
  return wave > 0 ? `${phase}, wave ${wave}/${waves}` : phase;
}

/** One line for output without a terminal: `rolling, wave 2/3:  node-1 healthy  node-2 deploying`. */
export function rolloutLine(progress: RolloutProgress): string {
  const { nodes, reason } = progress;
  const touched = Object.entries(nodes).flatMap(([node, { state, message }]) => {
    // A healthy node's message summarises its responses. Show it only once, at the end.
    const summary = state === 'healthy' && message && progress.finishedAtMs !== undefined ? ` (${oneLine(message)})` : '';
    return state === 'pending' ? [] : [`${node} ${state}${summary}`];
  });
  return [`${rolloutPhase(progress)}:`, ...touched, ...(reason ? [`(${sanitizeLine(oneLine(reason))})`] : [])].join('  ');
}

export function historyTable(entries: readonly HistoryEntry[]): string {
  const columns = ['time', 'kind', 'what happened'] as const;
  return renderTable(
    columns,
    entries.map(({ atMs, kind, text }) => [formatTime(atMs), kind, oneLine(text)]),
  );
}

export function applicationTable(applications: readonly ListedApplication[]): string {
  const columns = ['application', 'runs', 'newest release', { title: 'rollout', coloured: true }] as const;
  const table = renderTable(
    columns,
    applications.map(({ application, placements, releases, rollout, stopped }) => {
      const versions = [...new Set(placements.map(({ version }) => version))];
      const runs = versions.map((version) => `${version} × ${placements.filter((each) => each.version === version).length}`);
      return [
        application,
        stopped ? '(stopped)' : runs.join(', ') || '(nowhere)',
        releases[0]?.version ?? '',
        rollout ? `${rollout.version} ${colourOf(rollout.state)}` : '',
      ];
    }),
  );
  return [table, ...problemLines(applications)].join('\n\n');
}
