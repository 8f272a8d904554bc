import { type Dashboard, RowBuilder } from '@grafana/grafana-foundation-sdk/dashboard';
import { SHENNONG_METRICS } from '../services/shennong/metrics.ts';
import { createDashboard, type DashboardSettings, workflowList } from './board.ts';
import { TEMPORAL_SDK_METRICS as SDK, TEMPORAL_SERVER_METRICS as SERVER, TEMPORAL_SCRAPE_INTERVAL } from './external-metrics.ts';
import { graph } from './panels.ts';
import { max, not, quantile, rate, series, sum, top, unlike } from './promql.ts';

/** Matches all operations except long polls, which wait on purpose. */
const NO_POLLS = unlike('Poll.*|GetWorkflowExecutionHistory');
/** Matches only Feitian's own processes, because the Temporal server contains an SDK too. */
const OURS = { role: not('temporal') };

/** Temporal: its workflows, load and latency, and whether Feitian's workers keep up. */
export function temporalDashboard(settings: DashboardSettings): Dashboard {
  return createDashboard('temporal', 'Temporal', 'The workflow engine, and the workers that run the workflows.', settings, {
    links: [workflowList('Jobs', 'fuxiJob'), workflowList('Rollouts', 'dayuRollout')],
    panels: [
      new RowBuilder('Workflows'),
      graph({
        title: 'Workflows',
        description: 'Workflow executions by type and status. Ended workflows are deleted after the retention time of the namespace.',
        unit: 'short',
        queries: [{ expression: `${max(series(SHENNONG_METRICS.workflows), 'type', 'status')} > 0`, legend: '{{type}} {{status}}' }],
      }),
      graph({
        title: 'Duration of workflows, 95th percentile',
        description: 'Duration of ended workflows, by type.',
        unit: 's',
        queries: [{ expression: quantile(0.95, SDK.workflowSeconds, ['workflow_type'], OURS), legend: '{{workflow_type}}' }],
      }),
      new RowBuilder('Workers'),
      graph({
        title: 'Workflow tasks waiting, 95th percentile',
        description: 'Time until a worker takes a workflow task. Above 0.5 s there are too few workers, or they are overloaded.',
        unit: 's',
        limits: { orange: 0.5, red: 5 },
        queries: [{ expression: quantile(0.95, SDK.workflowTaskWaitSeconds, ['task_queue'], OURS), legend: '{{task_queue}}' }],
      }),
      graph({
        title: 'Activities waiting, 95th percentile',
        description: 'Time until a worker takes an activity, by task queue. `tubo:<node>` is the queue of one node.',
        unit: 's',
        limits: { orange: 1, red: 10 },
        queries: [{ expression: quantile(0.95, SDK.activityWaitSeconds, ['task_queue'], OURS), legend: '{{task_queue}}' }],
      }),
      graph({
        title: 'Time of a workflow task, 99th percentile',
        description: 'Duration of workflow tasks. Much above 1 s, Temporal may treat the worker as dead.',
        unit: 's',
        limits: { orange: 1, red: 5 },
        queries: [{ expression: quantile(0.99, SDK.workflowTaskSeconds, ['workflow_type'], OURS), legend: '{{workflow_type}}' }],
      }),
      graph({
        title: 'Time of an activity, 95th percentile',
        description: 'Duration of activities, by type. runBatch runs the programs of jobs, so it can take long.',
        unit: 's',
        queries: [{ expression: quantile(0.95, SDK.activitySeconds, ['activity_type'], OURS), legend: '{{activity_type}}' }],
      }),
      graph({
        title: 'Failures',
        description:
          'Failures per second. Failed workflow tasks are bugs or non-determinism and need attention at once. Failed attempts of activities are retried.',
        unit: 'ops',
        queries: [
          {
            expression: sum(rate(SDK.workflowTasksFailed, OURS), 'workflow_type', 'failure_reason'),
            legend: '{{workflow_type}} {{failure_reason}}',
          },
          { expression: sum(rate(SDK.activitiesFailed, OURS), 'activity_type'), legend: '{{activity_type}}' },
        ],
      }),
      graph({
        title: 'Slots taken',
        description: 'Share of task slots in use, by kind. At 100 % further tasks wait, even if the process is idle.',
        unit: 'percentunit',
        limits: { red: 1 },
        queries: [
          {
            expression: `${sum(series(SDK.slotsUsed, OURS), 'role', 'worker_type')} / (${sum(series(SDK.slotsUsed, OURS), 'role', 'worker_type')} + ${sum(series(SDK.slotsAvailable, OURS), 'role', 'worker_type')})`,
            legend: '{{role}} {{worker_type}}',
          },
        ],
      }),
      graph({
        title: 'Workflows in memory',
        description: 'Workflows in the cache of the workers. Others are replayed from their history before their next task.',
        unit: 'short',
        queries: [{ expression: sum(series(SDK.cached, OURS), 'role'), legend: '{{role}}' }],
      }),
      graph({
        title: 'Requests to the server',
        description: 'Requests of the workers to the server per second, for the ten most frequent operations.',
        unit: 'reqps',
        queries: [{ expression: top(10, sum(rate(SDK.requests, OURS), 'operation')), legend: '{{operation}}' }],
      }),
      new RowBuilder('Server'),
      graph({
        title: 'Requests',
        description:
          'Calls per second that the server answers, by operation. Jobs cause RespondActivityTaskCompleted and RespondWorkflowTaskCompleted.',
        unit: 'reqps',
        minStep: TEMPORAL_SCRAPE_INTERVAL,
        queries: [{ expression: top(10, sum(rate(SERVER.requests, { service_name: 'frontend' }), 'operation')), legend: '{{operation}}' }],
      }),
      graph({
        title: 'Latency, 99th percentile',
        description: 'Response time without long polls. Above 0.5 s jobs are noticeably slower. The usual cause is the database.',
        unit: 's',
        limits: { orange: 0.5, red: 2 },
        minStep: TEMPORAL_SCRAPE_INTERVAL,
        queries: [
          {
            expression: quantile(0.99, SERVER.latencySeconds, ['operation'], { service_name: 'frontend', operation: NO_POLLS }),
            legend: '{{operation}}',
          },
        ],
      }),
      graph({
        title: 'Database latency, 99th percentile',
        description: 'Duration of the database requests of the server, by operation.',
        unit: 's',
        minStep: TEMPORAL_SCRAPE_INTERVAL,
        queries: [{ expression: quantile(0.99, SERVER.databaseLatencySeconds, ['operation']), legend: '{{operation}}' }],
      }),
      graph({
        title: 'Waiting inside the server, 99th percentile',
        description: 'Time that tasks wait inside the server, by kind. Above 0.1 s every step of a workflow is delayed.',
        unit: 's',
        limits: { orange: 0.1, red: 1 },
        minStep: TEMPORAL_SCRAPE_INTERVAL,
        queries: [{ expression: quantile(0.99, SERVER.queueLatencySeconds, ['operation']), legend: '{{operation}}' }],
      }),
      graph({
        title: 'Errors',
        description: 'Calls that ended with an error, by kind. NotFound after a restart of a worker is normal.',
        unit: 'reqps',
        minStep: TEMPORAL_SCRAPE_INTERVAL,
        queries: [{ expression: sum(rate(SERVER.errors), 'error_type'), legend: '{{error_type}}' }],
      }),
      graph({
        title: 'Database requests',
        description: 'Database requests of the server per second, by service.',
        unit: 'reqps',
        minStep: TEMPORAL_SCRAPE_INTERVAL,
        queries: [{ expression: sum(rate(SERVER.databaseRequests), 'service_name'), legend: '{{service_name}}' }],
      }),
    ],
  });
}
