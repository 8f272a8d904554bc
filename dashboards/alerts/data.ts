/**
 * Alerts about the states of jobs and tables, which Shennong keeps.
 *
 * An alert resolves when its series is missing, and all these series are missing while Shennong or Postgres is down. So each rule also reads its own
 * last result, and keeps it until the states are known again. The labels only name the job or table: with the state or the cause among them, each
 * change would resolve the alert and fire another. No rule has `for`, because a restart of Prometheus would start that time again.
 *
 * The last result can't come from `ALERTS`, which expires with the states when Prometheus has paused. And a range of `ALERTS` would include alerts
 * that have ended. So each evaluation records its time: once for each firing alert, and once without labels. An alert was firing at the last
 * evaluation if both times are equal.
 */
import { SHENNONG_METRICS, STATUS_METRICS } from '../../services/shennong/metrics.ts';
import type { Problem, State } from '../../services/shennong/status-contract.ts';
import { PROMETHEUS_METRICS } from '../external-metrics.ts';
import { age, like, type Metric, max, series } from '../promql.ts';
import type { Alert, AlertGroup } from './alert.ts';

const { jobState, jobUnresolved, tableState } = STATUS_METRICS;
const JOB = ['name', 'group', 'team'];
const TABLE = ['table', ...JOB];
const EVALUATED = series(STATUS_METRICS.evaluated);
const LAST_FIRING = { kind: 'gauge', name: 'feitian:data_alerts:timestamp_seconds', labels: ['alertname'] } as const satisfies Metric;
/** The longest pause of Prometheus that alerts outlast. Each evaluation reads all samples of this time, for each firing alert. */
const PAUSE_MAX = '15m';
const HOUR_SECONDS = 3_600;
const DAY_SECONDS = 24 * HOUR_SECONDS;

const THE_JOB = '{{ $labels.name }} (group {{ $labels.group }}, team {{ $labels.team }})';
const CALENDAR = 'calendar?job={{ $labels.name | urlquery }}&group={{ $labels.group | urlquery }}';

interface StateAlert extends Pick<Alert, 'name' | 'summary' | 'description' | 'page'> {
  labels: string[];
  /** PromQL for the jobs or tables for which the alert begins. */
  begins: string;
  /** PromQL for those for which it continues, besides. */
  continues?: string;
}

const lastRecorded = (alertname: string): string => `last_over_time(${series(LAST_FIRING, { alertname })}[${PAUSE_MAX}])`;

function stateAlert({ labels, begins, continues, ...texts }: StateAlert): Alert {
  const firing = `(${lastRecorded(texts.name)} == scalar(${lastRecorded('')}))`;
  const conditions = [
    begins,
    `${firing} unless on () ${EVALUATED}`,
    ...(continues ? [`${firing} and on (${labels.join(', ')}) (${continues})`] : []),
  ];
  return { ...texts, severity: 'warning', expression: conditions.map((each) => `group by (${labels.join(', ')}) (${each})`).join(' or ') };
}

const problemAlert = (problem: Problem, texts: Pick<Alert, 'name' | 'summary' | 'description'>): Alert =>
  stateAlert({ ...texts, labels: JOB, page: CALENDAR, begins: series(jobUnresolved, { problem }) });

/** For a scheduled job that stays in a state. If the job then fails or is late, the alert continues until it has succeeded. */
function longStateAlert(state: State, seconds: number, texts: Pick<Alert, 'name' | 'summary' | 'description'>): Alert {
  const since = series(jobState, { state });
  const begins = `${age(since)} > ${seconds} and on (name, group) ${series(SHENNONG_METRICS.lastSuccess)}`;
  return stateAlert({ ...texts, labels: JOB, page: CALENDAR, begins, continues: `${since} or ${series(jobUnresolved)}` });
}

const STATE_ALERTS: readonly Alert[] = [
  problemAlert('failing', {
    name: 'JobFailing',
    summary: `The job ${THE_JOB} has failed`,
    description: 'A run failed after all retries, and left no output. The alert ends when the job has succeeded.',
  }),
  problemAlert('late', {
    name: 'JobLate',
    summary: `The job ${THE_JOB} is late`,
    description: 'It is past its deadline, or has missed two periods. The alert ends when the job has succeeded.',
  }),
  stateAlert({
    name: 'TableLate',
    labels: TABLE,
    page: 'data?name={{ $labels.table | urlquery }}',
    begins: series(tableState, { state: 'late' }),
    summary: `The table {{ $labels.table }} of the job ${THE_JOB} is late`,
    description: 'Its job, or a job before it, is failing or late, so readers get old rows. The alert ends when that job has succeeded.',
  }),
  longStateAlert('paused', DAY_SECONDS, {
    name: 'JobPaused',
    summary: `The schedule of the job ${THE_JOB} has been paused for over a day`,
    description: 'No runs start until somebody resumes it.',
  }),
  longStateAlert('waiting', HOUR_SECONDS, {
    name: 'JobWaiting',
    summary: `The job ${THE_JOB} has been waiting for over an hour`,
    description: 'A run waits for a worker, for containers, for a slot or lock, or for an earlier job.',
  }),
  longStateAlert('stale', DAY_SECONDS, {
    name: 'JobStale',
    summary: `The job ${THE_JOB} has been stale for over a day`,
    description: 'An input or a program has changed since it ran, so its outputs are outdated.',
  }),
];

const FIRING = series(PROMETHEUS_METRICS.alerts, { alertname: like(STATE_ALERTS.map(({ name }) => name).join('|')), alertstate: 'firing' });

export const dataAlerts: AlertGroup = {
  name: 'feitian-data',
  recorded: { [LAST_FIRING.name]: `${FIRING} * time() or vector(time())` },
  alerts: [
    ...STATE_ALERTS,
    {
      name: 'StatesNotEvaluated',
      expression: `absent(${age(max(EVALUATED))} < 300)`,
      for: '5m',
      severity: 'critical',
      summary: 'The states of jobs and tables are no longer evaluated',
      description:
        'Shennong is down, or cannot reach Postgres or Temporal. Until it is back, no alert about a job or table begins or ends, and teams get no messages.',
    },
  ],
};
