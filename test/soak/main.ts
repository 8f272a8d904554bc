import { argumentsOf } from '../helpers/arguments.ts';
import { isClusterTest, testFiles } from '../runner/suites.ts';
import { runTests } from './run-tests.ts';

/** `npm run soak -- <name> [--minutes N] [--seed S]`: repeats with fresh seeds until the time is up, and at least once. Exits with 1 at the first failure. */
const SOAKS: Record<
  string,
  () => Promise<{ run(options: { minutes: number; seed?: number; faults?: number; say: (line: string) => void }): void | Promise<void> }>
> = {
  connections: () => import('./connections.ts'),
  day: () => import('./day.ts'),
  hosts: () => import('./hosts.ts'),
  'kuafu-stall': () => import('./kuafu-stall.ts'),
  'like-postgres': () => import('./like-postgres.ts'),
  month: () => import('./month.ts'),
  nuwa: () => import('./nuwa.ts'),
  pangu: () => import('./pangu.ts'),
  'pangu-breaks': () => import('./pangu-breaks.ts'),
  'pangu-durability': () => import('./pangu-durability.ts'),
  'pangu-kills': () => import('./pangu-kills.ts'),
  queries: () => import('./queries.ts'),
  rds: () => import('./rds.ts'),
  'rds-moves': () => import('./rds-moves.ts'),
  'real-temporal': () => import('./real-temporal.ts'),
  'time-zones': () => import('./time-zones.ts'),
};

/** The name of a cluster test runs that file once. `install` is the test of the tarball, and `variants` is all tests. */
function testsNamed(name: string): (typeof SOAKS)[string] | undefined {
  const files = testFiles().filter((file) => isClusterTest(file) && file.endsWith(`/${name === 'install' ? 'tarball' : name}.test.ts`));
  if (files.length === 0 && name !== 'variants') return undefined;
  return async () => ({ run: ({ seed }) => runTests(files, seed) });
}

const USAGE = `usage: npm run soak -- <name> [--minutes N] [--seed S]\n       npm run soak -- hosts|rds [--faults N] [--seed S]\n  names: ${Object.keys(SOAKS).join(', ')}`;

const { values, positionals } = argumentsOf(USAGE, {
  minutes: { type: 'string', default: '10' },
  seed: { type: 'string' },
  faults: { type: 'string' },
});
const [name = ''] = positionals;
const load = SOAKS[name] ?? testsNamed(name);
const minutes = Number(values.minutes);
const faults = values.faults === undefined ? undefined : Number(values.faults);
const seed = values.seed === undefined ? undefined : Number(values.seed);
if (!load || !(minutes > 0) || !((faults ?? 0) >= 0) || (seed !== undefined && !Number.isInteger(seed))) {
  console.error(USAGE);
  process.exit(2);
}
await (await load()).run({ minutes, seed, faults, say: (line) => console.log(line) });
process.exit(0);
