import type { AlertCase } from './alert-cases.ts';

const wanted = (worker = 1, machine = 'web') => `feitian_ecs_wanted{machine="${machine}", kind="vm", instance="w:${worker}"}`;
const ofKeeper =
  (metric: string) =>
  (keeper = 1, machine = 'web') =>
    `feitian_ecs_${metric}{machine="${machine}", node="node-${keeper}", instance="k:${keeper}"}`;
const running = ofKeeper('running');
const diskWait = ofKeeper('disk_wait_seconds');
const boots = ofKeeper('boots_total');

/** Keepers that follow each other. Each has booted the guest before its first scrape, and is scraped `scrapes` times. */
const shortLivedKeepers = (count: number, scrapes: number): AlertCase['series'] =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [boots(i + 1), `_x${30 + 8 * i} ${'1 '.repeat(scrapes)}stale`]));

/** Cases that are checked after 20 minutes, which are 80 scrapes. An alert that fires does so for the guest `web`. */
function casesOf(alert: string, firing: Record<string, AlertCase['series']>, silent: Record<string, AlertCase['series']>): AlertCase[] {
  return [
    ...Object.entries(firing).map(([when, series]) => ({ title: `fires ${when}`, alert, series, at: '20m', fires: [{ machine: 'web' }] })),
    ...Object.entries(silent).map(([when, series]) => ({ title: `is silent ${when}`, alert, series, at: '20m', fires: [] })),
  ];
}

export const ECS_ALERT_CASES: readonly AlertCase[] = [
  ...casesOf(
    'MachineDown',
    {
      'once for a machine without a keeper, and not for its neighbour': {
        [wanted(1)]: '1x80',
        [wanted(2)]: '1x80',
        [wanted(1, 'db')]: '1x80',
        [running(1, 'db')]: '1x80',
      },
      'when the guest has not run for five minutes': { [wanted()]: '1x80', [running()]: '1x57 0x22' },
    },
    {
      'for a stopped machine': { [wanted()]: '0x80', [running()]: '0x80' },
      'during a boot of four minutes': { [wanted()]: '1x80', [running()]: '1x63 0x16' },
      'during a move, while one of two keepers runs the guest': { [wanted()]: '1x80', [running(1)]: '1x80', [running(2)]: '0x80' },
    },
  ),
  ...casesOf(
    'MachineDiskWaits',
    { 'after more than a minute': { [diskWait(1)]: '0x75 15+15x4', [diskWait(2)]: '0x80' } },
    {
      'after exactly a minute': { [diskWait()]: '0x76 15+15x3' },
      'when the requests have continued': { [diskWait()]: '0+15x78 0 0' },
    },
  ),
  ...casesOf(
    'MachineKeepsBooting',
    {
      'after six boots by one keeper': { [boots()]: '1x60 2+1x5 7x13' },
      'after one boot by each of six keepers': shortLivedKeepers(6, 4),
      'after one boot by each of six keepers that were scraped only once': shortLivedKeepers(6, 1),
    },
    {
      'after five boots by one keeper': { [boots()]: '1x60 2+1x4 6x14' },
      'after one boot by each of five keepers': shortLivedKeepers(5, 4),
      'about boots more than 15 minutes ago': { [boots()]: '1+1x10 11x69' },
      'when an old keeper is scraped for the first time': { [boots()]: '_x70 20x10' },
    },
  ),
];
