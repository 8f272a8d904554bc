import type { AlertCase } from './alert-cases.ts';

const JOB = { name: 'orders', group: 'shop/etl', team: 'shop' };
const TABLE = { ...JOB, table: 'shop.orders' };

const seriesOf = (metric: string, labels: Record<string, string>): string => {
  const pairs = Object.entries({ instance: 'a:1', ...labels }).map(([name, value]) => `${name}="${value}"`);
  return `feitian_${metric}{${pairs.join(', ')}}`;
};
const evaluated = (instance = 'a:1'): string => seriesOf('states_evaluated_timestamp_seconds', { instance });
const unresolved = (problem: string): string => seriesOf('job_unresolved', { ...JOB, problem });
const jobIn = (state: string): string => seriesOf('job_state_since_timestamp_seconds', { ...JOB, state });
const tableIn = (state: string, more = {}): string => seriesOf('table_state_since_timestamp_seconds', { ...TABLE, state, ...more });
const SCHEDULED = seriesOf('scheduled_job_last_success_timestamp_seconds', { name: JOB.name, group: JOB.group });
const ALWAYS = '0+15x80';

/** The cases of an alert that fires for as long as the series `trouble` exists. */
function problemCases(alert: string, trouble: string, labels: Record<string, string>): AlertCase[] {
  const ofCase = (title: string, series: AlertCase['series'], fires: AlertCase['fires']): AlertCase => ({
    title,
    alert,
    series,
    at: '15m',
    fires,
  });
  const ofOther = trouble.replace('a:1', 'b:1');
  return [
    ofCase('names its subject once, with two Shennongs', { [evaluated()]: ALWAYS, [trouble]: '1x80', [ofOther]: '1x80' }, [labels]),
    ofCase('ends with the success', { [evaluated()]: ALWAYS, [trouble]: '1x58 stale' }, []),
    ofCase('goes on while Shennong is down', { [evaluated()]: '0x4 stale', [trouble]: '1x4 stale' }, [labels]),
    ofCase('does not return when Shennong goes down after the success', { [evaluated()]: '0x8 stale', [trouble]: '1x4 stale' }, []),
    ofCase(
      'ends if the job has succeeded when Shennong is back',
      { [evaluated()]: '0x4 stale', [trouble]: '1x4 stale', [evaluated('b:1')]: '_x40 0x40' },
      [],
    ),
    ...[
      ofCase('goes on when the states have expired between two evaluations', { [evaluated()]: '0', [trouble]: '1' }, [labels]),
      ofCase('does not return after two distant evaluations', { [evaluated()]: '0x28', [trouble]: '1' }, []),
      ofCase('ends if the job has succeeded between two distant evaluations', { [evaluated()]: ALWAYS, [trouble]: '1x30' }, []),
    ].map((each) => ({ ...each, every: '7m', at: '14m' })),
  ];
}

function longStateCases(alert: string, state: string, seconds: number): AlertCase[] {
  // The limit is reached after five minutes.
  const since = 300 - seconds;
  const ofCase = (title: string, series: AlertCase['series'], fires: AlertCase['fires'], at = '15m'): AlertCase => ({
    title,
    alert,
    series: { [evaluated()]: ALWAYS, [SCHEDULED]: '0x80', ...series },
    at,
    fires,
  });
  const lasting = { [jobIn(state)]: `${since}x80` };
  const ending = { [jobIn(state)]: `${since}x30 stale` };
  return [
    ofCase('is silent at first', lasting, [], '4m'),
    ofCase('fires when the state lasts', lasting, [JOB], '6m'),
    ofCase('is silent about a job without a schedule', { ...lasting, [SCHEDULED]: '_' }, []),
    ofCase('ends with the state', { ...ending, [jobIn('onTime')]: '_x31 0x50' }, []),
    ofCase('goes on when the job becomes late', { ...ending, [unresolved('late')]: '_x31 1x50' }, [JOB]),
    ofCase('ends with the success of the late job', { ...ending, [unresolved('late')]: '_x31 1x10 stale' }, []),
    {
      ...ofCase('goes on when the job becomes late between two distant evaluations', { ...ending, [unresolved('late')]: '_x31 1x50' }, [
        JOB,
      ]),
      every: '7m',
      at: '14m',
    },
  ];
}

export const DATA_ALERT_CASES: AlertCase[] = [
  ...problemCases('JobFailing', unresolved('failing'), JOB),
  ...problemCases('JobLate', unresolved('late'), JOB),
  ...problemCases('TableLate', tableIn('late'), TABLE),
  {
    title: 'stays one alert when the cause changes',
    alert: 'TableLate',
    series: {
      [evaluated()]: ALWAYS,
      [tableIn('late', { cause: 'paused' })]: '1x4 stale',
      [tableIn('late', { cause: 'failed' })]: '_x5 1x40',
    },
    at: '5m',
    fires: [TABLE],
  },
  ...longStateCases('JobPaused', 'paused', 86_400),
  ...longStateCases('JobWaiting', 'waiting', 3_600),
  ...longStateCases('JobStale', 'stale', 86_400),
  { title: 'fires without any Shennong', alert: 'StatesNotEvaluated', series: { [evaluated()]: '0x4 stale' }, at: '7m', fires: [{}] },
  { title: 'fires when the evaluation is stuck', alert: 'StatesNotEvaluated', series: { [evaluated()]: '0x80' }, at: '11m', fires: [{}] },
  {
    title: 'is silent while one Shennong evaluates',
    alert: 'StatesNotEvaluated',
    series: { [evaluated()]: '0x80', [evaluated('b:1')]: ALWAYS },
    at: '15m',
    fires: [],
  },
];
