import { MockActivityEnvironment } from '@temporalio/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createClaimRetry, type RetryClaim } from '../../../../activities/fuxi/reuse/claim-retry.ts';
import { type PanguCluster, startPanguCluster } from '../../../helpers/pangu-cluster.ts';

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

it('a job of another quota group does not block a retry', async () => {
  await claim('foreign', 'shared', { quotaGroup: 'ads' });
  expect(await claim('own', 'shared')).toEqual({});
});
