/** Runs the cluster tests of jobs, schedules, rollouts and kills once, on two production Temporal servers. */
import { spawnSync } from 'node:child_process';
import { prepareTemporalHost } from '../../infra/hosts/temporal.ts';

const FILES = ['jobs', 'schedules', 'changes', 'kill'].map((name) => `test/cluster/${name}.test.ts`);

export async function run({ seed }: { seed?: number }): Promise<void> {
  await prepareTemporalHost();
  const env = { ...process.env, FEITIAN_TEST_TEMPORAL: 'real', ...(seed === undefined ? {} : { FEITIAN_SEED: String(seed) }) };
  if (
    spawnSync(process.execPath, ['infra/bootstrap.mjs', 'test:all', ...FILES, '--maxWorkers', '2'], { stdio: 'inherit', env }).status !== 0
  )
    process.exit(1);
}
