import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import type { JobResult } from '../../../services/fuxi/progress-contract.ts';
import { openStage, play, type RunBatch, type Stage, succeed } from '../../helpers/fuxi-workflows.ts';
import { HISTORY_EVENTS_MAX, largestHistory } from '../../helpers/history-sizes.ts';

/** test/cluster/scale/for-each.test.ts does the same on a real cluster. */
describe('forEach over many values', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await openStage();
  });
  afterAll(() => stage?.close());

  async function runEach(instances: number, fields: object, runBatch: RunBatch) {
    const each = { instances, bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0, instanceValues: '/values.json' };
    const plan = { tasks: { each } };
    const task = { run: { command: ['true'] }, forEach: { n: [...Array(instances).keys()] }, ...fields };
    const { client } = stage.environment;
    const workflowId = newId('each');
    const { result } = await play(stage, { plan, runBatch, containers: 4 }, (): Promise<JobResult> => {
      return client.workflow.execute('fuxiJob', { taskQueue: FEITIAN_QUEUE, workflowId, args: [{ name: 'each', tasks: { each: task } }] });
    });
    const history = await largestHistory(client, workflowId);
    expect(history.events).toBeLessThan(HISTORY_EVENTS_MAX);
    const job = client.workflow.getHandle(workflowId);
    const reports = (await job.fetchHistory()).events!.flatMap(
      (event) => event.workflowExecutionSignaledEventAttributes?.input?.payloads ?? [],
    );
    return { result, jobBytes: (await job.describe()).historySize!, reportBytes: reports.map(({ data }) => data!.length) };
  }

  it('runs each of 10,000 once, and keeps to atOnce across its TaskMasters', async () => {
    const ran: number[] = [];
    let [running, most] = [0, 0];
    await runEach(10_000, { atOnce: 2 }, async (request, signal) => {
      most = Math.max(most, ++running);
      await new Promise(setImmediate);
      running--;
      ran.push(...request.attempts.map(({ instance }) => instance));
      return { results: (await succeed(request, signal)).results.map((result) => ({ ...result, ms: 0 })) };
    });
    expect(ran.sort((a, b) => a - b)).toEqual([...Array(10_000).keys()]);
    expect(most).toBeLessThanOrEqual(2);
  });

  it("keeps the job's history small when all instances of a shard use up their attempts with long messages", async () => {
    const message = `exit code 1: ${'x'.repeat(4_000)}`;
    const { result, jobBytes, reportBytes } = await runEach(250, { mayFail: '100%', retry: { delay: '1s' } }, ({ attempts }) => ({
      results: attempts.map(({ instance, attempt }) => ({ instance, attempt, ok: false, ms: 1, code: 'ProgramFailed', message })),
    }));
    expect(result.failed!.each).toHaveLength(250);
    // A slow host sends more reports.
    expect(Math.max(...reportBytes)).toBeLessThan(20_000);
    expect(jobBytes - reportBytes.reduce((a, b) => a + b)).toBeLessThan(300_000);
  });
});
