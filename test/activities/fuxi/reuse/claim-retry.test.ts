import { MockActivityEnvironment } from '@temporalio/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createClaimRetry, type RetryClaim } from '../../../../activities/fuxi/reuse/claim-retry.ts';
import { type PanguCluster, startPanguCluster } from '../../../helpers/pangu-cluster.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';

let cluster: PanguCluster;
beforeAll(async () => void (cluster = await startPanguCluster()));
afterAll(() => cluster?.stop());

function claim(runId: string, retryOf: string, more: Partial<RetryClaim> = {}): Promise<{ retriedBy?: string }> {
  const request = { runId, firstRunId: runId, workflowId: `job-${runId}`, retryOf, quotaGroup: 'sales/eu', ...more };
  return new MockActivityEnvironment().run(createClaimRetry(cluster), request);
}

it('one of several simultaneous retries gets the run, and only that one can be retried', async () => {
  const ids = ['a', 'b', 'c', 'd', 'e', 'f'];
  const answers = await Promise.all(ids.map((id) => claim(id, 'raced')));
  const winners = ids.filter((_, i) => answers[i]?.retriedBy === undefined);
  expect(winners).toHaveLength(1);
  const expected = ids.map((id) => (winners.includes(id) ? {} : { retriedBy: `job-${winners[0]}` }));
  expect(answers).toEqual(expected);
  expect(await Promise.all(ids.map((id) => claim(`after-${id}`, id)))).toEqual(expected);
});

it('a retry keeps its claim when the activity is repeated, and when the job restarts itself', async () => {
  expect(await Promise.all([claim('first', 'kept'), claim('first', 'kept')])).toEqual([{}, {}]);
  expect(await claim('restarted', 'kept', { firstRunId: 'first', workflowId: 'job-first' })).toEqual({});
  expect(await claim('same-id', 'kept', { workflowId: 'job-first' })).toEqual({ retriedBy: 'job-first' });
});

it('a job that runs again is never refused, and leaves only itself to be retried', async () => {
  await claim('retry', 'root');
  await claim('restart', 'root', { firstRunId: 'retry', workflowId: 'job-retry' });
  expect(await claim('again', 'root', { isRerun: true })).toEqual({});
  expect(await claim('late', 'restart')).toEqual({ retriedBy: 'job-again' });
  expect(await claim('last', 'late', { isRerun: true })).toEqual({});
  expect(await claim('later', 'again')).toEqual({ retriedBy: 'job-last' });
  expect(await claim('accepted', 'last')).toEqual({});
});

it('only one run can be retried after simultaneous retries and reruns in a random order', async () => {
  const random = seededRandom(RUN_SEED);
  const ended = ['origin'];
  for (let round = 0; round < 4; round++) {
    const ids = ['a', 'b', 'c'].map((id) => `${id}${round}`);
    await Promise.all(ids.map((id) => claim(id, ended[random.int(ended.length)]!, { isRerun: random.int(2) === 0 })));
    ended.push(...ids);
  }
  const answers = await Promise.all(ended.map((id) => claim(`retry-${id}`, id)));
  expect(answers.filter(({ retriedBy }) => retriedBy === undefined)).toHaveLength(1);
});

it('a job of another quota group does not block a retry', async () => {
  await claim('foreign', 'shared', { quotaGroup: 'ads' });
  expect(await claim('own', 'shared')).toEqual({});
});
