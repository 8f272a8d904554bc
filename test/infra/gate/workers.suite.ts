import { randomUUID } from 'node:crypto';
import type { Client } from '@temporalio/client';
import proto from '@temporalio/proto';
import { beforeAll, describe, expect, it } from 'vitest';
import { RunFinder } from '../../../infra/temporal/find-runs.ts';
import { failureOf } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { ADMINISTRATOR_RIGHTS, JOB, rightsOf } from '../../workflows/rights/expected.ts';
import { type GateStage, verdictOf } from './stage.ts';
import { FORGED_STAMP, inputOf, jobStart } from './starts.suite.ts';

const namespace = 'default';
const command = (kind: string, attributes: object) => ({
  commandType: proto.temporal.api.enums.v1.CommandType[`COMMAND_TYPE_${kind.replace(/[A-Z]/g, '_$&').toUpperCase()}` as never] as never,
  [`${kind}CommandAttributes`]: attributes,
});
const child = (attributes: object) => command('startChildWorkflowExecution', attributes);

/** The tests play the worker, so that they can send what no SDK would. */
export const workersSuite = (stage: () => GateStage) =>
  describe("a team's worker", () => {
    let ann: Client;
    const poll = (client: Client, taskQueue: object) =>
      client.withDeadline(Date.now() + 60_000, () => client.workflowService.pollWorkflowTaskQueue({ namespace, taskQueue }));
    const runOf = (workflowId: string) => eventually(() => new RunFinder(stage().direct).find({ workflowId }));

    async function answer(completion: object, { starter = ann, worker = ann, taskQueue = `sales/${randomUUID()}` } = {}) {
      const handle = await starter.workflow.start('own', { workflowId: randomUUID(), taskQueue });
      const { taskToken } = await poll(worker, { name: taskQueue });
      await worker.workflowService.respondWorkflowTaskCompleted({ namespace, taskToken, ...completion });
      return handle;
    }

    beforeAll(async () => {
      ann = await stage().addKey('ann', rightsOf('sales'));
      await stage().direct.workflow.start('own', { workflowId: 'of-ads', taskQueue: 'ads/queue' });
      await ann.workflow.start('fuxiJob', { workflowId: 'of-sales', taskQueue: 'feitian', args: [JOB] });
    });

    it.each(['feitian', 'tubo:node-1', 'ads/queue', 'sales', 'sales/../ads/queue', '/_sys/feitian/1', 'pipeline-ads'])(
      "can't poll %s",
      async (name) => {
        expect(await verdictOf(poll(ann, { name }))).toBe('refused');
        expect(await verdictOf(poll(ann, { name: 'sticky', kind: 2, normalName: name }))).toBe('refused');
      },
    );

    it("can't join a session, whose name could be that of another team's worker", async () => {
      const request = { namespace, taskQueue: { name: 'sales/queue' }, sessionOptions: { singleSession: { stableIdentity: 'of-ads' } } };
      expect(await verdictOf(ann.workflowService.pollWorkflowTaskQueue(request))).toBe('refused');
      expect(await verdictOf(ann.workflowService.pollActivityTaskQueue(request))).toBe('refused');
    });

    it("gets only its own tasks from a sticky queue with the name of another worker's", async () => {
      const sticky = (normalName: string) => ({ name: 'same', kind: 2, normalName });
      const stickTo = (queue: string) => ({
        stickyAttributes: { workerTaskQueue: sticky(queue), scheduleToStartTimeout: { seconds: 60 } },
      });
      const { direct } = stage();
      const polled = poll(ann, sticky('sales/s'));
      await (await answer(stickTo('ads/s'), { starter: direct, worker: direct, taskQueue: 'ads/s' })).signal('wake');
      const own = await answer(stickTo('sales/s'), { taskQueue: 'sales/s' });
      await own.signal('wake');
      expect((await polled).workflowExecution!.workflowId).toBe(own.workflowId);
    });

    it("can't answer with a token of Temporal, or for an activity of its team's job", async () => {
      const { taskToken } = await poll(stage().direct, { name: 'ads/queue' });
      expect(await verdictOf(ann.workflowService.respondWorkflowTaskCompleted({ namespace, taskToken }))).toBe('refused');
      expect(
        await verdictOf(ann.workflowService.respondActivityTaskCompletedById({ namespace, workflowId: 'of-sales', activityId: '1' })),
      ).toBe('refused');
    });

    it('starts jobs as children in its own name', async () => {
      const job = jobStart({ user: 'bob' });
      await answer({ commands: [child({ ...job, ...FORGED_STAMP })] });
      expect(await runOf(job.workflowId)).toMatchObject({ args: [{ user: 'ann' }], stamp: { name: 'user/ann' } });
    });

    it.each([
      ["a job in another team's quota group", child(jobStart({ quotaGroup: 'ads' }))],
      ['a backup', child({ ...jobStart(), workflowType: { name: 'clusterBackup' } })],
      ['an internal type', child({ ...jobStart(), workflowType: { name: 'fuxiTask' }, input: inputOf({ job: JOB }) })],
      ["a child on another team's queue", child({ workflowId: 'c', workflowType: { name: 'own' }, taskQueue: { name: 'ads/queue' } })],
      ['a child in another namespace', child({ ...jobStart(), namespace: 'temporal-system' })],
      ["an activity of Feitian's worker", command('scheduleActivityTask', { taskQueue: { name: 'feitian' } })],
      ['a next run as a job', command('continueAsNewWorkflowExecution', jobStart())],
      ["a next run on another team's queue", command('continueAsNewWorkflowExecution', { taskQueue: { name: 'ads/queue' } })],
      [
        "a signal to another team's workflow",
        command('signalExternalWorkflowExecution', { execution: { workflowId: 'of-ads' }, signalName: 's' }),
      ],
      [
        'a grant to its own job',
        command('signalExternalWorkflowExecution', { execution: { workflowId: 'of-sales' }, signalName: 'grant' }),
      ],
      ["the end of another team's workflow", command('requestCancelExternalWorkflowExecution', { workflowId: 'of-ads' })],
      [
        "a place in another team's lists",
        command('upsertWorkflowSearchAttributes', { searchAttributes: { indexedFields: { FeitianQuotaGroup: {} } } }),
      ],
      ['a Nexus operation', command('scheduleNexusOperation', {})],
    ])('fails its workflow if it asks for %s', async (_, refused) => {
      expect(await failureOf(await answer({ commands: [refused] }))).toMatchObject({
        type: 'PermissionDenied',
        message: expect.stringMatching(/^user\/ann may not /),
      });
    });

    it("a team's hosted pipeline gets only the team's rights, even if the administrator starts it", async () => {
      stage().owners.note('pipeline-daily', 'sales');
      const starter = await stage().addKey('admin', ADMINISTRATOR_RIGHTS);
      const hosted = { starter, worker: await stage().addKey('host', ['dayu://local/pipeline-daily:peer']), taskQueue: 'pipeline-daily' };
      expect(await failureOf(await answer({ commands: [child(jobStart({ quotaGroup: 'ads' }))] }, hosted))).toMatchObject({
        type: 'PermissionDenied',
      });
      const job = jobStart();
      await answer({ commands: [child(job)] }, hosted);
      expect((await runOf(job.workflowId)).stamp).toMatchObject({ name: 'user/admin', withinTeam: 'sales' });
    });

    it('loses its long poll when its key is revoked', async () => {
      const leaver = await stage().addKey('leaver', rightsOf('sales'));
      const taskQueue = { name: 'sales/long' };
      const polling = poll(leaver, taskQueue);
      await expect.poll(async () => (await ann.workflowService.describeTaskQueue({ namespace, taskQueue })).pollers).toHaveLength(1);
      leaver.revoke();
      await expect(polling).rejects.toThrow('revoked');
    });
  });
