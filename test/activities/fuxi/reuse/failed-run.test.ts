import { once } from 'node:events';
import { MockActivityEnvironment } from '@temporalio/testing';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { createCleanupJob } from '../../../../activities/fuxi/clean-up/cleanup-job.ts';
import { takeOverFinished } from '../../../../activities/fuxi/reuse/failed-run.ts';
import { expireKeptOutputs } from '../../../../infra/kept/outputs.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import type { FinishedTasks } from '../../../../services/fuxi/core/plan/planned-job.ts';
import { noProgress } from '../../../../services/fuxi/core/task-master/progress.ts';
import { PanguError } from '../../../../services/pangu/contract.ts';
import { type PanguCluster, startPanguCluster } from '../../../helpers/pangu-cluster.ts';

let cluster: PanguCluster;
beforeAll(async () => void (cluster = await startPanguCluster()));
afterAll(() => cluster?.stop());

const planned = (run: string): FinishedTasks['planned'] => ({
  map: { instances: 1, bytes: [], preferred: [], nodes: [], splits: `/.fuxi/${run}/map/splits.json`, inputBytes: 1, inputFiles: 1 },
});
const finished: FinishedTasks = {
  runId: 'one',
  digest: 'd',
  planned: planned('one'),
  done: { map: { winners: { instances: 1, first: 1, exceptions: {} }, progress: noProgress(1, 0) } },
  repairs: 0,
};

/** Files below `/.fuxi`. */
const left = async (): Promise<string[]> => [
  ...new Set(
    [...(await cluster.pangu.glob('/.fuxi/**')), ...(await cluster.pangu.glob('/.fuxi/kept/.failed/**'))].map(({ path }) =>
      path.slice(path.indexOf('/.fuxi/') + 7),
    ),
  ),
];
const cleanupJob = (input: Parameters<ReturnType<typeof createCleanupJob>>[0], attempt = 1) =>
  new MockActivityEnvironment({ attempt }).run(createCleanupJob({ pangu: cluster.pangu } as Parameters<typeof createCleanupJob>[0]), input);

async function failedRun(runId: string): Promise<void> {
  for (const path of ['map/00000.1', 'reduce/00000.1']) await cluster.pangu.writeFile(`/.fuxi/${runId}/${path}`, 'x', { parents: true });
  await cleanupJob({ runId, failed: true, finished });
}

it('a failed run keeps just its finished tasks, and one other run gets them', async () => {
  await failedRun('one');
  await cleanupJob({ runId: 'one', failed: true, finished }); // an activity can run twice
  expect(await left()).toEqual(['kept/.failed/one/finished.json', 'kept/.failed/one/map/00000.1']);

  expect(await takeOverFinished(cluster.pangu, { runId: 'other-tasks', from: 'one', digests: ['e'] })).toBeUndefined();
  for (const _call of ['first', 'second'])
    expect(await takeOverFinished(cluster.pangu, { runId: 'two', from: 'one', digests: ['d'] })).toMatchObject({
      planned: planned('two'),
      done: finished.done,
    });
  expect(await takeOverFinished(cluster.pangu, { runId: 'late', from: 'one', digests: ['d'] })).toBeUndefined();
  expect(await left()).toEqual(['two/finished.json', 'two/map/00000.1']);

  // A retry that fails before its tasks begin passes them on.
  await cleanupJob({ runId: 'two', failed: true });
  expect(await takeOverFinished(cluster.pangu, { runId: 'three', from: 'two', digests: ['d'] })).toMatchObject({
    planned: planned('three'),
  });
  await cleanupJob({ runId: 'three' });
  expect(await left()).toEqual([]);
});

it('a write that fails is tried again before the finished tasks are given up', async () => {
  await cluster.pangu.writeFile('/.fuxi/one/map/00000.1', 'x', { parents: true });
  const writeFile = vi.spyOn(cluster.pangu, 'writeFile').mockRejectedValue(new PanguError('ESTALE', 'the writer has lost its lease'));
  onTestFinished(() => writeFile.mockRestore());
  await expect(cleanupJob({ runId: 'one', failed: true, finished })).rejects.toThrow('lease');
  expect(await left()).toEqual(['one/map/00000.1']);
  await cleanupJob({ runId: 'one', failed: true, finished }, 6);
  expect(await left()).toEqual([]);
});

it('nothing is kept for ever, or of a run without finished tasks', async () => {
  const clean = (before: number) =>
    expireKeptOutputs({ sqlTables: undefined as never, pangu: cluster.pangu, log: silentLogger, nowMs: before + 86_400_000 });
  await failedRun('old');
  await clean(Date.now() - 60_000);
  expect(await left()).toHaveLength(2);
  await clean(Date.now() + 60_000);
  expect(await left()).toEqual([]);
  await cluster.pangu.writeFile('/.fuxi/none/map/00000.1', 'x', { parents: true });
  await cleanupJob({ runId: 'none', failed: true });
  expect(await left()).toEqual([]);
});

it('the failed runs of an earlier release are taken over, and expire', async () => {
  await cluster.pangu.mkdir('/.fuxi/failed');
  for (const run of ['retried', 'forgotten']) {
    await failedRun(run);
    await cluster.pangu.rename(`/.fuxi/kept/.failed/${run}`, `/.fuxi/failed/${run}`);
  }
  expect(await takeOverFinished(cluster.pangu, { runId: 'new', from: 'retried', digests: ['d'] })).toMatchObject({ done: finished.done });
  await expireKeptOutputs({ sqlTables: undefined as never, pangu: cluster.pangu, log: silentLogger, nowMs: Date.now() + 2 * 86_400_000 });
  expect(await left()).toEqual(['new/finished.json', 'new/map/00000.1']);
});

it('the clean-up sends heartbeats while Pangu is slow', async () => {
  const environment = new MockActivityEnvironment();
  const pangu = { readdir: () => [], rm: () => once(environment, 'heartbeat') };
  await expect(environment.run(createCleanupJob({ pangu } as never), { runId: 'slow' })).resolves.toBeUndefined();
});
