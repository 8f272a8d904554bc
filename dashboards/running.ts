import { SHENNONG_METRICS } from '../services/shennong/metrics.ts';
import { workflowList } from './board.ts';
import { stat } from './panels.ts';
import { max, orZero, series } from './promql.ts';

/** PromQL for the number of workflow executions of a type and status, as counted by Temporal. */
export const executions = (type: string, status: string): string => orZero(max(series(SHENNONG_METRICS.workflows, { type, status })));

/** Panels that count running workflows. The overview and the dashboard of the subsystem both use them. */
export const jobsRunning = () => running('Jobs', 'fuxiJob');
export const rolloutsRunning = () => running('Rollouts', 'dayuRollout');
export const largeQueriesRunning = () => running('Large queries', 'odpsQuery');

function running(what: string, type: string) {
  return stat({
    title: `${what} running`,
    description: `${what} that are running. Click to open the list in the Web UI.`,
    unit: 'short',
    link: workflowList(`running ${what.toLowerCase()} in the Web UI`, type, 'Running'),
    expression: executions(type, 'Running'),
  });
}
