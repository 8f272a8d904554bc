/** Which test file belongs to which suite, and which suites a source folder concerns. That never depends on the speed of the computer. */
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { filesBelow } from '../helpers/source-files.ts';
import { ROOT } from './paths.ts';

/** These start several whole hosts, and need Temporal's production server. */
export const HOST_SUITES = ['hosts', 'host-faults', 'host-backup', 'host-upgrade', 'host-compute', 'deployment'] as const;

export const SUITES = [
  ...(['quick', 'jobs', 'schedules', 'scale', 'sql', 'storage', 'coordination', 'services', 'databases', 'database-faults'] as const),
  ...(['connections', 'dbt', 'guests', 'security', 'teams', 'backup', 'operations', 'install', 'versions'] as const),
  ...HOST_SUITES,
] as const;
export type Suite = (typeof SUITES)[number];

export const isSuite = (name: string): name is Suite => (SUITES as readonly string[]).includes(name);

/**
 * The suites that a change in a source folder concerns, besides `quick`. A name stands for the folders of that name in `services`, `workflows`,
 * `activities`, `infra` and `infra/cli`. The folder's own slow tests belong to the first suite.
 */
const SUITES_BY_FOLDERS: Record<string, readonly Suite[]> = {
  'fuxi temporal operations': ['jobs', 'schedules', 'scale', 'sql', 'connections', 'dbt', 'teams', 'install', 'versions'],
  connections: ['connections', 'jobs', 'security'],
  libraries: ['jobs', 'services', 'install'],
  examples: ['jobs', 'services', 'install', 'host-compute'],
  pages: ['jobs', 'schedules', 'services', 'security', 'teams', 'install'],
  kept: ['storage', 'schedules'],
  'lineage repair repository pipelines sources': ['schedules', 'jobs', 'connections', 'dbt', 'teams', 'install'],
  'odps datasets': ['sql', 'jobs', 'connections', 'dbt', 'teams', 'install'],
  python: ['sql', 'teams'],
  pangu: ['storage', 'jobs', 'teams', 'backup', 'install'],
  'oss ots': ['storage', 'jobs', 'databases', 'teams', 'operations', 'install'],
  'nuwa kuafu': ['coordination', 'teams', 'operations', 'hosts', 'install'],
  'dayu ace router': ['services', 'databases', 'teams', 'operations', 'install'],
  'rds keepers': ['databases', 'database-faults', 'guests', 'teams', 'backup', 'install'],
  'ecs images': ['guests', 'teams', 'backup', 'operations'],
  'zhongkui security gate rights access-keys audit secrets': ['security', 'teams', 'install', 'hosts'],
  sandbox: ['security', 'jobs', 'services', 'guests'],
  'backup archive': ['backup', 'databases', 'host-backup'],
  'shennong prometheus dashboards': ['operations', 'schedules', 'hosts'],
  'cluster completion manual': ['operations', 'storage', 'security', 'backup', 'install'],
  'hosts balancer': [...HOST_SUITES, 'install'],
  'postgres temporal-server': [...HOST_SUITES, 'install', 'operations', 'backup'],
  systemd: ['deployment', 'guests', 'install'],
  demo: ['install'],
  'last-release': ['jobs', 'install', 'host-upgrade'],
  'base bin connect directory migrations roles setup shared supervisor terminal worker': ['operations', ...SUITES],
};

/** The suites of the slow tests in folders that mirror no subsystem. */
const SUITE_BY_TEST_FOLDER: Record<string, Suite> = {
  'test/bench/kuafu': 'coordination',
  'test/simulation': 'coordination',
  'test/infra': 'operations',
  'test/runner': 'install',
};

/** What CI runs after `npm test`, which has a rollout, a query and the replays. Each of these files is in a suite too. */
export const CORE_FILES: readonly string[] = [
  'test/cluster/install/tarball.test.ts',
  'test/cluster/install/released-store.test.ts',
  'test/cluster/install/released-521353ed.test.ts',
  'test/cluster/install/released-5c4ebee8.test.ts',
  'test/cluster/install/released-450234e2.test.ts',
  'test/cluster/install/released-6560bebd.test.ts',
  'test/cluster/install/released-58dec837.test.ts',
  'test/cluster/install/released-hosts.test.ts',
  'test/cluster/connections/month.test.ts',
  'test/cluster/jobs/kill.test.ts',
  'test/cluster/sql/all-types.test.ts',
  'test/cluster/operations/other-services.test.ts',
  'test/cluster/security/secure.test.ts',
  'test/infra/gate/gate.test.ts',
  'test/workflows/dayu/dayu-rollout.test.ts',
  'test/workflows/fuxi/fuxi-job.test.ts',
];

/** The job's workflow and its cores. The simulation in `quick` covers their combinations, so a change needs one real test for each promise. */
export const JOB_PATH = {
  sources: /^(workflows\/fuxi\/(?!fuxi-(?!job|task)|backfill|repository|probe|run-trials|with-)|services\/fuxi\/core\/(job|task)-master\/)/,
  tests: [
    'test/workflows/fuxi/fuxi-job.test.ts',
    'test/workflows/fuxi/for-each.test.ts',
    'test/workflows/fuxi/job-ledger.test.ts',
    'test/cluster/jobs/kill.test.ts',
    'test/cluster/jobs/tasks.test.ts',
    'test/cluster/jobs/query-batches.test.ts',
    'test/cluster/jobs/cache-keys.test.ts',
    'test/cluster/jobs/during-upgrade.test.ts',
    'test/cluster/connections/month.test.ts',
    'test/cluster/connections/differences.test.ts',
    'test/cluster/connections/mirrors.test.ts',
    'test/cluster/dbt/kept-state.test.ts',
    'test/cluster/schedules/pipelines.test.ts',
  ],
} as const;

/** The files that are too slow for `quick`, with their rough duration in seconds. */
export const SLOW_FILES: Readonly<Record<string, number>> = JSON.parse(readFileSync(new URL('slow-files.json', import.meta.url), 'utf8'));

export const testFiles = (): string[] => filesBelow(ROOT, 'test').filter((file) => file.endsWith('.test.ts'));

export const isClusterTest = (file: string): boolean => file.startsWith('test/cluster/');

/** These check how fast hosts recover or jobs grow, and need all processors for that. */
export const runsAlone = (file: string): boolean => [...HOST_SUITES, 'scale'].some((suite) => file.startsWith(`test/cluster/${suite}/`));

/** The row of the table for a source file. Undefined if its folder has none. */
export function suitesOfSource(file: string): readonly Suite[] | undefined {
  const folder = /^(?:(?:services|workflows|activities|infra\/cli|infra)\/)?([^/]+)\//.exec(file)?.[1];
  return Object.entries(SUITES_BY_FOLDERS).find(([folders]) => folders.split(' ').includes(folder ?? ''))?.[1];
}

/** Undefined for a file in a wrong folder, which suites.test.ts reports. */
export function suiteOf(file: string): Suite | undefined {
  if (file === 'test/cluster/smoke.test.ts') return 'quick';
  if (isClusterTest(file)) return SUITES.find((suite) => file.startsWith(`test/cluster/${suite}/`));
  if (file.startsWith('test/soak/')) return undefined;
  if (!(file in SLOW_FILES)) return 'quick';
  return suitesOfSource(file.slice('test/'.length))?.[0] ?? SUITE_BY_TEST_FOLDER[dirname(file)];
}
