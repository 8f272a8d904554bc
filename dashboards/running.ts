import { SHENNONG_METRICS } from '../services/shennong/metrics.ts';
import { workflowList } from './board.ts';
import { stat } from './panels.ts';
import { max, orZero, series } from './promql.ts';

/** PromQL for the number of workflow executions of a type and status, as counted by Temporal. */
export const workflowCount = (type: string, status: string): string => orZero(max(series(SHENNONG_METRICS.workflows, { type, status })));

/** Panels that count running workflows. The overview and the dashboard of the subsystem both use them. */
export const jobsRunning = () => runningWorkflowsPanel('Jobs', 'fuxiJob');
export const rolloutsRunning = () => runningWorkflowsPanel('Rollouts', 'dayuRollout');
export const largeQueriesRunning = () => runningWorkflowsPanel('Large queries', 'odpsQuery');

function runningWorkflowsPanel(what: string, type: string) {
  return stat({
    title: `${what} running`,
    description: `${what} that are running. Click to open the list in the Web UI.`,
    unit: 'short',
    link: workflowList(`running ${what.toLowerCase()} in the Web UI`, type, 'Running'),
    expression: workflowCount(type, 'Running'),
  });
}
