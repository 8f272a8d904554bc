import { expect, test } from 'vitest';
import { INSTALL_MS_MAX, useProject } from './project.ts';

/** The lower bound of the peer dependency. */
const OLDEST_SDK = '1.24.0';

const { path, run, feitian, pack, versionOf, expectPipelineRuns } = useProject();

test("beside a team's older Temporal SDK, each worker runs pipelines with its own version", { timeout: INSTALL_MS_MAX }, async () => {
  await run('npm', 'install', ...['client', 'worker', 'workflow'].map((name) => `@temporalio/${name}@${OLDEST_SDK}`));
  await run('npm', 'install', path((await pack()).filename));
  for (const name of ['worker', 'workflow']) expect(await versionOf(`@temporalio/${name}`)).toBe(OLDEST_SDK);
  await feitian('up', '--together', '--nodes', '1', '--nuwa-servers', '1', '--no-monitoring');
  await expectPipelineRuns();
});
