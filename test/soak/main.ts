import { argumentsOf } from '../helpers/arguments.ts';
import { testFile, testRun } from './test-file.ts';

/** `npm run soak -- <name> [--minutes N] [--seed S]`: repeats with fresh seeds until the time is up, and at least once. Exits with 1 at the first failure. */
const SOAKS: Record<
  string,
  () => Promise<{ run(options: { minutes: number; seed?: number; faults?: number; say: (line: string) => void }): void | Promise<void> }>
> = {
  'backup-page': testFile('backup-page'),
  cgroups: () => import('./cgroups.ts'),
  connections: () => import('./connections.ts'),
  'database-backups': testFile('database-backups'),
  'database-faults': testFile('database-faults'),
  'database-moves': testFile('database-moves'),
  'database-standbys': testFile('database-standbys'),
  'database-transfer': testFile('database-transfer'),
  day: () => import('./day.ts'),
  dbt: () => import('./dbt.ts'),
  deployment: () => import('./deployment.ts'),
  ecs: testFile('ecs'),
  'for-each': testFile('for-each'),
  hosts: () => import('./hosts.ts'),
  'hosts-monitoring': testFile('hosts-monitoring'),
  'host-upgrade': () => import('./host-upgrade.ts'),
  install: testFile('install'),
  'kuafu-stall': () => import('./kuafu-stall.ts'),
  'launcher-death': testFile('launcher-death'),
  'like-postgres': () => import('./like-postgres.ts'),
  tls: testFile('tls'),
  'host-backup': testFile('host-backup'),
  'lost-site': testFile('lost-site'),
  machines: () => import('./machines.ts'),
  'member-tutorials': testFile('member-tutorials'),
  nuwa: () => import('./nuwa.ts'),
  'ots-databases': testFile('ots-databases'),
  pangu: () => import('./pangu.ts'),
  'pangu-breaks': () => import('./pangu-breaks.ts'),
  'pangu-durability': () => import('./pangu-durability.ts'),
  'pangu-kills': () => import('./pangu-kills.ts'),
  postgres: testFile('postgres'),
  queries: () => import('./queries.ts'),
  rds: () => import('./rds.ts'),
  'rds-moves': () => import('./rds-moves.ts'),
  'real-temporal': () => import('./real-temporal.ts'),
  repairs: testFile('repairs'),
  'temporal-faults': testFile('temporal-faults'),
  'time-zones': () => import('./time-zones.ts'),
  variants: testRun([], { FEITIAN_TEST_VARIANTS: 'on' }),
  verbs: testFile('verbs'),
  'web-ui': testFile('web-ui'),
};

const USAGE = `usage: npm run soak -- <name> [--minutes N] [--seed S]\n       npm run soak -- hosts|rds [--faults N] [--seed S]\n  names: ${Object.keys(SOAKS).join(', ')}`;

const { values, positionals } = argumentsOf(USAGE, {
  minutes: { type: 'string', default: '10' },
  seed: { type: 'string' },
  faults: { type: 'string' },
});
const load = SOAKS[positionals[0] ?? ''];
const minutes = Number(values.minutes);
const faults = values.faults === undefined ? undefined : Number(values.faults);
const seed = values.seed === undefined ? undefined : Number(values.seed);
if (!load || !(minutes > 0) || !((faults ?? 0) >= 0) || (seed !== undefined && !Number.isInteger(seed))) {
  console.error(USAGE);
  process.exit(2);
}
await (await load()).run({ minutes, seed, faults, say: (line) => console.log(line) });
process.exit(0);
