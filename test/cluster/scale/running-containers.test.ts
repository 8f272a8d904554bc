/** A task of this size sends one heartbeat a minute, so nothing here can have waited for one. */
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openCluster, processesOf, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { sh, shortJobs } from '../../helpers/short-jobs.ts';

const INSTANCES = 51;
let test: TestCluster;
const { start } = shortJobs(() => test);
beforeAll(async () => {
  test = await openCluster({ nodes: 2, cpuPerNode: 1 });
});
afterAll(() => test?.stop());

async function startSleepers(instances: number, seconds = 600) {
  const run = sh(`[ $FEITIAN_INSTANCE -ge 2 ] || [ $FEITIAN_ATTEMPT -gt 1 ] || exec sleep ${seconds}`);
  const handle = await start({ work: { run, instances } });
  await expect.poll(() => processesOf(handle.workflowId)).toHaveLength(2);
  return handle;
}

it.each(['cancel', 'terminate'] as const)('%s kills the programs within seconds', async (how) => {
  const handle = await startSleepers(INSTANCES);
  await handle[how]();
  await expect.poll(() => processesOf(handle.workflowId), { timeout: 6_000 }).toEqual([]);
});

it('a job ends without waiting for the batch on a dead node', async () => {
  const handle = await startSleepers(INSTANCES, 5);
  await test.cluster.holdNode('node-2');
  await expect.poll(async () => (await progressOf(handle)).phase, { timeout: 25_000 }).toBe('done');
  await test.cluster.releaseNode('node-2');
});

it('no attempt starts again when Temporal stalls for longer than the heartbeat timeout', async () => {
  const handle = await startSleepers(2, 45);
  const { pid } = test.cluster.info.processes.find(({ role }) => role === 'temporal')!;
  process.kill(pid!, 'SIGSTOP');
  // The stall must outlast the heartbeat timeout of 30 s, and a stopped server sends no event.
  await delay(40_000);
  process.kill(pid!, 'SIGCONT');
  expect((await resultOf(handle)).tasks.work).toMatchObject({ done: 2, failedAttempts: 0 });
});
