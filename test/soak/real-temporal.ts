/** Runs the cluster tests of jobs, schedules, rollouts and kills on two production Temporal servers, with one seed after the other. */
import { prepareTemporalHost } from '../../infra/temporal-server/on-host.ts';
import { runTests } from './run-tests.ts';

const FILES = ['jobs/jobs', 'jobs/kill', 'schedules/schedules', 'services/changes'].map((name) => `test/cluster/${name}.test.ts`);

export async function run({ minutes, seed }: { minutes: number; seed?: number }): Promise<void> {
  await prepareTemporalHost();
  const endMs = performance.now() + minutes * 60_000;
  for (let round = 0; round === 0 || performance.now() < endMs; round++)
    runTests([...FILES, '--maxWorkers', '2'], round === 0 ? seed : undefined, { FEITIAN_TEST_TEMPORAL: 'real' });
}
