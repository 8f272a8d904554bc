import type { Dashboard } from '@grafana/grafana-foundation-sdk/dashboard';
import { DAYU_AGENT_METRICS, DAYU_MASTER_METRICS, ROLLOUT_METRICS } from '../services/dayu/metrics.ts';
import { createDashboard, type DashboardSettings, labelVariable, WORKFLOW_OF_SERIES, workflowList, workflowOfRow } from './board.ts';
import { graph, stat, table } from './panels.ts';
import { count, like, type Matchers, max, orZero, quantile, rate, series, sum, top } from './promql.ts';
import { requestPanels } from './router.ts';
import { rolloutsRunning } from './running.ts';

const SELECTED = { application: like('$application') };
const ROLLOUTS = workflowList('rollouts in the Web UI', 'dayuRollout');

/** Counts each service instance once. After Dayu's agent on a node has restarted, its old and new scrape targets both exist for some seconds. */
const distinctInstances = (matchers: Matchers<typeof DAYU_AGENT_METRICS.instances>): string =>
  max(series(DAYU_AGENT_METRICS.instances, matchers), 'application', 'service', 'version', 'state', 'node');

/** Dashboard of the deployed services: the versions on each node and their health, and rollouts. */
export function dayuDashboard(settings: DashboardSettings): Dashboard {
  const age = max(series(DAYU_MASTER_METRICS.rolloutSeconds, SELECTED), 'application', 'version', 'workflow_id');
  const instances = (state: string) => orZero(sum(distinctInstances({ ...SELECTED, state })));
  return createDashboard('dayu', 'Dayu', 'Services: the versions on each node, rollouts and requests.', settings, {
    choices: [labelVariable('application', 'application', DAYU_MASTER_METRICS.placements)],
    links: [ROLLOUTS],
    panels: [
      rolloutsRunning(),
      stat({
        title: 'Oldest rollout',
        description: 'Age of the oldest running rollout. If it is high, the rollout is paused, waits for approval, or is stuck.',
        unit: 's',
        limits: { orange: 900, red: 1800 },
        expression: orZero(max(age)),
      }),
      stat({
        title: 'Healthy instances',
        description: 'Service instances that are healthy, on all nodes.',
        unit: 'short',
        expression: instances('healthy'),
      }),
      stat({
        title: 'Unhealthy instances',
        description: 'Service instances that are running but fail their health check.',
        unit: 'short',
        limits: { red: 1 },
        expression: instances('unhealthy'),
      }),
      stat({
        title: 'Failed instances',
        description: 'Service instances that could not be started, or ended too often.',
        unit: 'short',
        limits: { red: 1 },
        expression: instances('failed'),
      }),
      stat({
        title: 'Nodes with services',
        description: 'Nodes that should run at least one application.',
        unit: 'short',
        expression: orZero(count(max(series(DAYU_MASTER_METRICS.placements, SELECTED), 'node'))),
      }),
      table({
        title: 'Rollouts under way',
        description: 'Running rollouts and their age. Click a row to open the workflow, where the rollout can be paused or rolled back.',
        unit: 's',
        link: workflowOfRow('Workflow'),
        expression: age,
        columns: { application: 'Application', version: 'Version', workflow_id: 'Workflow' },
        value: 'Under way',
      }),
      graph({
        title: 'Age of rollouts',
        description: 'Age of each running rollout. A line ends when its rollout ends. Click it to open the workflow.',
        unit: 's',
        limits: { red: 1800 },
        link: WORKFLOW_OF_SERIES,
        queries: [{ expression: age, legend: '{{application}} {{version}}' }],
      }),
      graph({
        title: 'Rollouts ended',
        description:
          'Rollouts that have ended since the workers were started, by outcome. If a rollout was rolled back, its workflow shows why.',
        unit: 'short',
        link: ROLLOUTS,
        queries: [
          { expression: sum(series(ROLLOUT_METRICS.rollouts, SELECTED), 'application', 'outcome'), legend: '{{application}} {{outcome}}' },
        ],
      }),
      graph({
        title: 'Instances by version',
        description: 'Number of instances of each version. During a rollout, one line falls while the other rises.',
        unit: 'short',
        queries: [
          {
            expression: sum(distinctInstances({ ...SELECTED, state: like('healthy|unhealthy|starting') }), 'application', 'version'),
            legend: '{{application}} {{version}}',
          },
        ],
      }),
      graph({
        title: 'Instances by state',
        description: 'Instances by state. Only `healthy` instances receive requests.',
        unit: 'short',
        queries: [{ expression: sum(distinctInstances(SELECTED), 'application', 'state'), legend: '{{application}} {{state}}' }],
      }),
      graph({
        title: 'Restarts',
        description: 'Restarts of instances that ended by themselves, since the agents were started. A continuous rise means a crash loop.',
        unit: 'short',
        queries: [
          { expression: sum(series(DAYU_AGENT_METRICS.restarts, SELECTED), 'application', 'node'), legend: '{{application}} {{node}}' },
        ],
      }),
      graph({
        title: 'Processors',
        description: 'Processors that each service keeps busy, with all its instances.',
        unit: 'short',
        queries: [
          {
            expression: top(10, sum(rate(DAYU_AGENT_METRICS.processorSeconds, SELECTED), 'application', 'service')),
            legend: '{{application}} {{service}}',
          },
        ],
      }),
      graph({
        title: 'Memory',
        description: 'Memory that each service uses, with all its instances.',
        unit: 'bytes',
        queries: [
          {
            expression: top(10, sum(series(DAYU_AGENT_METRICS.memoryBytes, SELECTED), 'application', 'service')),
            legend: '{{application}} {{service}}',
          },
        ],
      }),
      graph({
        title: 'Time of a deployment, 95th percentile',
        description: 'Time on one node until the new instances are healthy or the deployment has failed.',
        unit: 's',
        queries: [
          {
            expression: quantile(0.95, DAYU_AGENT_METRICS.deploySeconds, ['application', 'outcome'], SELECTED),
            legend: '{{application}} {{outcome}}',
          },
        ],
      }),
      table({
        title: 'Placements',
        description: 'The version that each node should run. Two versions of an application mean that a rollout is running or was stopped.',
        unit: 'short',
        expression: max(series(DAYU_MASTER_METRICS.placements, SELECTED), 'application', 'version', 'node'),
        columns: { application: 'Application', version: 'Version', node: 'Node' },
        value: 'Placed',
      }),
      ...requestPanels(),
      graph({
        title: 'Volumes that are not copied',
        description: 'Volumes whose last copy to Pangu failed. `feitian dayu volumes` says why.',
        unit: 'short',
        limits: { red: 1 },
        queries: [
          {
            expression: sum(series(DAYU_AGENT_METRICS.volumeCopyFailed, SELECTED), 'application', 'service'),
            legend: '{{application}} {{service}}',
          },
        ],
      }),
    ],
  });
}
