import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { failureOf, leftovers, outputLines, processesOf, progressOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { feitian } from '../../infra/feitian.ts';

/** A job that has failed runs again. And what people do to jobs in Temporal itself: reset one that has ended, terminate one that runs, give one a time limit. */
let test: TestCluster;

/** Two tasks with a shuffle between them. */
const job = (name: string, second: string) => ({
  name,
  tasks: {
    count: { run: { command: ['seq', '3'] } },
    copy: { run: { command: ['sh', '-c', second] }, instances: 1, retry: { maxAttempts: 1 } },
  },
  pipes: [
    { source: { accessPoint: 'count:output' }, destination: { accessPoint: 'copy:input' }, shuffle: 'hash' },
    { source: { accessPoint: 'copy:output' }, destination: { filePattern: `pangu://local/out/${name}`, overwrite: true } },
  ],
});

export const endedJobsSuite = (cluster: () => TestCluster) =>
  describe('a job that has ended', () => {
    beforeAll(() => {
      test = cluster();
    });

    it('a failed job is retried from the task that failed, as often as needed', async () => {
      const [begun, mended] = [join(test.dir, 'begun'), join(test.dir, 'mended-for-retry')];
      const id = 'retried';
      const document = job(id, `test -e ${mended} || exit 4; cat`);
      const count = { run: { command: ['sh', '-c', `echo begun >>${begun}; seq 3`] }, backup: { enabled: false } };
      const handle = await test.submit({ ...document, tasks: { ...document.tasks, count } }, id);
      expect((await failureOf(handle)).message).toMatch(/exit code 4/);
      const retry = (...options: string[]) => feitian(['job', 'retry', id, '--dir', test.dir, ...options]);

      expect(await retry('--wait')).toMatchObject({ code: 1, stderr: expect.stringMatching(/exit code 4/) });
      await writeFile(mended, '');
      expect(await retry('--wait')).toMatchObject({ code: 0, stdout: expect.stringMatching(/^count +1\/1 /m) });
      expect(await outputLines(test.pangu, `/out/${id}`)).toEqual(['1\t', '2\t', '3\t']);
      expect(await readFile(begun, 'utf8')).toBe('begun\n');
      expect(await leftovers(test.pangu)).toEqual([]);
      expect(await retry()).toMatchObject({ code: 1, stderr: expect.stringContaining('has succeeded') });
    });

    /** The type of the events to which a run can be reset, in Temporal's API. */
    const WORKFLOW_TASK_COMPLETED = 7;

    it('a job that is reset too late names the event from which it can go on, also when it was reset before', async () => {
      const mended = join(test.dir, 'mended');
      const workflowId = 'reset';
      let handle = await test.submit(job(workflowId, `test -e ${mended} || exit 4; cat`), workflowId);
      expect((await failureOf(handle)).message).toMatch(/exit code 4/);
      await writeFile(mended, '');

      const workflowTasks = async (): Promise<number[]> => {
        const { events } = await handle.fetchHistory();
        return events!.filter(({ eventType }) => eventType === WORKFLOW_TASK_COMPLETED).map(({ eventId }) => Number(eventId));
      };
      const reset = async (eventId: number): Promise<void> => {
        const { runId } = await handle.describe();
        const { runId: next } = await test.temporal.workflowService.resetWorkflowExecution({
          namespace: test.cluster.info.temporal.namespace,
          workflowExecution: { workflowId, runId },
          // biome-ignore lint/suspicious/noExplicitAny: a Long, which takes numbers too.
          workflowTaskFinishEventId: eventId as any,
          reason: 'its data are mended',
          requestId: newId('reset'),
        });
        handle = test.temporal.workflow.getHandle(workflowId, next);
      };
      const resetTooLate = async (eventId: number): Promise<void> => {
        await reset(eventId);
        const { message } = await failureOf(handle);
        expect(message).toMatch(/^this run was reset in Temporal .* reset it to event \d+ instead/);
        await reset(Number(/reset it to event (\d+)/.exec(message)![1]));
        await handle.result();
        expect(await outputLines(test.pangu, `/out/${workflowId}`)).toEqual(['1\t', '2\t', '3\t']);
      };

      await resetTooLate((await workflowTasks()).at(-1)!);
      // This time the job has succeeded, and the last workflow task comes after the publication.
      await resetTooLate((await workflowTasks()).at(-2)!);
      expect(await leftovers(test.pangu)).toEqual([]);
    });

    it('a job that was terminated, or ran into a time limit, leaves nothing behind, and its status says how it ended', async () => {
      const start = (workflowId: string, limit = {}) =>
        test.temporal.workflow.start('fuxiJob', { taskQueue: FEITIAN_QUEUE, workflowId, args: [job(workflowId, 'sleep 600')], ...limit });
      const terminated = await start('terminated');
      await eventually(async () => expect((await progressOf(terminated)).tasks.copy?.running).toBe(1));
      expect(await leftovers(test.pangu)).toHaveLength(1);
      const late = await start('late', { workflowRunTimeout: '5 seconds' });
      await terminated.terminate('a button of the Web UI');
      await expect(late.result()).rejects.toThrow();

      await eventually(async () => expect(await leftovers(test.pangu)).toEqual([]));
      for (const [id, phase] of [['terminated', 'terminated'] as const, ['late', 'timed out'] as const]) {
        await eventually(async () => expect(await processesOf(id)).toEqual([]));
        expect(await feitian(['job', 'status', id, '--dir', test.dir])).toMatchObject({
          code: 0,
          stdout: expect.stringMatching(new RegExp(`^phase +${phase}, `, 'm')),
        });
      }
    });
  });
