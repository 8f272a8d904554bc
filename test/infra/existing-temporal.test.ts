import { TestWorkflowEnvironment } from '@temporalio/testing';
import { Worker } from '@temporalio/worker';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { checkExistingTemporal } from '../../infra/cluster/existing-temporal.ts';
import { ensureTemporalCli } from '../../infra/setup/temporal.ts';
import { workflowBundle } from '../../infra/temporal/workflow-bundle.ts';
import { silentLogger } from '../../services/base/log.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';

let temporal: TestWorkflowEnvironment;
beforeAll(async () => {
  const { path } = await ensureTemporalCli();
  temporal = await TestWorkflowEnvironment.createLocal({ server: { executable: { type: 'existing-path', path } } });
});
afterAll(() => temporal?.teardown());

const look = (options?: { isFirstUse: boolean }): Promise<string> =>
  checkExistingTemporal({ address: temporal.address, namespace: 'default' }, options).then(
    () => 'free',
    (error) => `${error.code} ${error.message}`,
  );
const worker = async (identity?: string): Promise<Worker> =>
  Worker.create({
    connection: temporal.nativeConnection,
    taskQueue: FEITIAN_QUEUE,
    workflowBundle: await workflowBundle(silentLogger),
    ...(identity === undefined ? {} : { identity }),
  });

test('a Temporal where another cluster has its jobs is refused', async () => {
  expect(await look()).toBe('free');
  await (await worker()).runUntil(async () => {
    await expect.poll(() => look()).toMatch(new RegExp(`^BadConfig .*process ${process.pid}\\).*unset TEMPORAL_ADDRESS`));
  });
});

test('one with workers on other hosts is refused by a cluster that has not used it before', async () => {
  await (await worker('1@elsewhere')).runUntil(async () => {
    await expect.poll(() => look({ isFirstUse: true })).toMatch(/^BadConfig .*worker 1@elsewhere.*unset TEMPORAL_ADDRESS/);
  });
});
