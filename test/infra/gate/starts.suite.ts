import { randomUUID } from 'node:crypto';
import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { defaultPayloadConverter } from '@temporalio/common';
import { beforeAll, describe, expect, it } from 'vitest';
import { RunFinder } from '../../../infra/temporal/find-runs.ts';
import { applySchedule } from '../../../infra/temporal/job-schedules.ts';
import { JOB, rightsOf } from '../../workflows/rights/expected.ts';
import { type GateStage, verdictOf } from './stage.ts';

export const inputOf = (...args: unknown[]) => ({ payloads: args.map((each) => defaultPayloadConverter.toPayload(each)) });
export const jobStart = (more: object = {}) => ({
  workflowId: randomUUID(),
  workflowType: { name: 'fuxiJob' },
  taskQueue: { name: 'feitian' },
  input: inputOf({ ...JOB, ...more }),
});
export const FORGED_STAMP = { header: { fields: { 'feitian-caller': inputOf({ name: 'user/admin', isComposed: true }).payloads[0]! } } };

export const startsSuite = (stage: () => GateStage) =>
  describe('starts', () => {
    let ann: Client;
    const start = (request: object) =>
      ann.workflowService.startWorkflowExecution({ namespace: 'default', requestId: randomUUID(), ...jobStart(), ...request });

    beforeAll(async () => {
      ann = await stage().addKey('ann', ['fuxi://local/teams/sales:read', ...rightsOf('sales')]);
      const bob = await stage().addKey('bob', rightsOf('ads'));
      const job = { ...JOB, name: 'clicks', quotaGroup: 'ads' };
      await (await bob.workflow.start('fuxiJob', { workflowId: 'clicks-2026-01-02', taskQueue: 'feitian', args: [job] })).terminate();
      await applySchedule(bob, { ...job, schedule: { cron: '0 0 29 2 *' } });
    });

    it('a job gets its user, quota group and stamp from the key, whatever the client claims', async () => {
      const searchAttributes = { indexedFields: { FeitianQuotaGroup: inputOf('ads').payloads[0] } };
      await start({ ...jobStart({ quotaGroup: undefined }), ...FORGED_STAMP, workflowId: 'stamped', identity: 'root', searchAttributes });
      const { args, stamp } = await new RunFinder(stage().direct).find({ workflowId: 'stamped' });
      expect({ args, stamp }).toEqual({ args: [{ ...JOB, user: 'ann' }], stamp: { name: 'user/ann', accessKeyId: expect.any(String) } });
      const handle = ann.workflow.getHandle('stamped');
      expect((await handle.describe()).searchAttributes).toEqual({ FeitianQuotaGroup: ['sales'] });
      expect((await handle.fetchHistory()).events![0]!.workflowExecutionStartedEventAttributes!.identity).toBe('ann (root)');
    });

    it("a history is read in pages, but not with a page token of Temporal's", async () => {
      await ann.workflow.getHandle('stamped').cancel();
      const read = ({ workflowService }: Client, nextPageToken?: Uint8Array) =>
        workflowService.getWorkflowExecutionHistory({
          namespace: 'default',
          execution: { workflowId: 'stamped' },
          maximumPageSize: 1,
          nextPageToken,
        });
      expect(await read(ann, (await read(ann)).nextPageToken)).toHaveProperty(
        'history.events.0.workflowExecutionCancelRequestedEventAttributes.identity',
      );
      expect(await verdictOf(read(ann, (await read(stage().direct)).nextPageToken))).toBe('refused');
    });

    it("Temporal's own errors keep their type", async () => {
      await expect(ann.workflow.start('fuxiJob', { workflowId: 'stamped', taskQueue: 'feitian', args: [JOB] })).rejects.toBeInstanceOf(
        WorkflowExecutionAlreadyStartedError,
      );
    });

    const pipeline = (workflow: string, taskQueue: string) => jobStart({ tasks: {}, pipeline: { workflow, taskQueue } });
    it.each([
      ['another user', jobStart({ user: 'bob' }), /names the user "bob"/],
      ["another team's files", jobStart({ tasks: { t: { ...JOB.tasks.t, input: '/teams/ads/a' } } }), /teams\/ads\/a:read/],
      ["a wait for another team's job", jobStart({ after: { jobs: ['ads/clicks'] } }), /quota\/ads:read/],
      ["a watch on another team's files", jobStart({ schedule: { onChange: ['/teams/ads/*'] } }), /teams\/ads:read/],
      ["another team's step tables", jobStart({ valuesFrom: ['/.pipelines/ads/a/b'] }), /pipelines\/ads/],
      ["another team's id", { workflowId: 'clicks-2026-01-02' }, /reuse the id/],
      [
        "another team's id for a child",
        { workflowType: { name: 'fuxiBackfill' }, input: inputOf({ job: { ...JOB, name: 'clicks' }, dates: ['2026-01-02'] }) },
        /reuse the id/,
      ],
      ['the id of a scheduled run', { workflowId: 'clicks-2028-02-29T00:00:00Z' }, /reserved/],
      ["the id of a database's work", { workflowId: 'rds-ads' }, /reserved/],
      ['a planned query', { workflowType: { name: 'odpsQuery' }, input: inputOf({ planned: { job: JOB } }) }, /administrator/],
      [
        'a removal for later',
        { workflowType: { name: 'rdsRemove' }, input: inputOf({ database: 'sales' }), cronSchedule: '@daily' },
        /delay/,
      ],
      ['the state of an earlier run', { input: inputOf(JOB, {}) }, /administrator/],
      ["a type of Feitian on the team's queue", { taskQueue: { name: 'sales/q' } }, /must be feitian/],
      ["a pipeline on Feitian's queue", pipeline('own', 'feitian'), /administrator/],
      ['a pipeline that poses as a type of Feitian', pipeline('fuxiReport', 'sales/q'), /another name/],
      ['a callback', { completionCallbacks: [{ nexus: {} }] }, /callback/],
      ['another namespace', { namespace: 'temporal-system' }, /namespace/],
      ['a wrong signature', jobStart({ submitter: { token: 'a', proof: 'a'.repeat(86), expires: 4e9 } }), /signature is not valid/],
    ])('a start with %s is refused', async (_, request, reason) => {
      await expect(start(request)).rejects.toMatchObject({ code: 7, details: expect.stringMatching(reason) });
    });

    it("a schedule can't take the workflow ids of another team's", async () => {
      const action = { type: 'startWorkflow' as const, workflowType: 'fuxiJob', taskQueue: 'feitian', workflowId: 'clicks', args: [JOB] };
      expect(await verdictOf(ann.schedule.create({ scheduleId: 'rival', spec: {}, action }))).toBe('refused');
    });
  });
