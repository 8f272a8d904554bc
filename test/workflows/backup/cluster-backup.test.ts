import { ApplicationFailure, Context } from '@temporalio/activity';
import type { WorkflowFailedError, WorkflowHandle } from '@temporalio/client';
import { Worker } from '@temporalio/worker';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Activities } from '../../../activities/index.ts';
import { type BackupProgress, type BackupResult, FIXABLE, RESTORED, SAVE_STEPS } from '../../../services/backup/contract.ts';
import { isSetName } from '../../../services/backup/core/sets.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { openStage, type Stage } from '../../helpers/fuxi-workflows.ts';
import { whenAborted } from '../../helpers/pangu-work.ts';

type BackupActivities = Pick<Activities, 'beginBackup' | 'saveParts' | 'saveChunks' | 'holdDeletions' | 'endBackup' | 'reportBackup'>;

describe('a backup', () => {
  let stage: Stage;
  let ids = 0;
  beforeAll(async () => {
    stage = await openStage([]);
  });
  afterAll(() => stage?.close());

  const start = (document: object): Promise<WorkflowHandle> =>
    stage.environment.client.workflow.start('clusterBackup', { taskQueue: FEITIAN_QUEUE, workflowId: `backup-${++ids}`, args: [document] });
  const play = async <T>(activities: Partial<BackupActivities>, act: (calls: string[]) => Promise<T>): Promise<T> => {
    const calls: string[] = [];
    const literals: BackupActivities = {
      beginBackup: async ({ set }) => void calls.push(isSetName(set) ? 'begin' : set),
      saveParts: async ({ step }) => {
        calls.push(step);
        return Object.fromEntries(SAVE_STEPS[step].map((part) => [part, { bytes: 10, summary: part }]));
      },
      saveChunks: async ({ position }) => {
        calls.push(`chunks from ${position}`);
        return { position: position + 2, chunks: 2, bytes: 5, missing: 0, chunksLeft: 2 - position, done: position === 2 };
      },
      holdDeletions: async ({ forMs }) => void calls.push(forMs > 0 ? 'hold' : 'release'),
      endBackup: async ({ keep }) => {
        calls.push(`end, keep ${keep}`);
        return { removed: ['old'] };
      },
      reportBackup: async ({ problem }) => void calls.push(`report ${problem || 'good'}`),
      ...activities,
    };
    const { nativeConnection: connection } = stage.environment;
    const worker = await Worker.create({ connection, taskQueue: FEITIAN_QUEUE, activities: literals });
    const running = worker.run();
    try {
      return await act(calls);
    } finally {
      worker.shutdown();
      await running;
    }
  };
  const failureOf = (handle: WorkflowHandle) =>
    handle.result().then(
      () => expect.unreachable('it succeeded'),
      (error: WorkflowFailedError) => error.cause as Error & { type?: string },
    );

  it('saves its parts in the order that keeps them consistent, and says what it did', async () => {
    await play({}, async (calls) => {
      const handle = await start({ to: '/backups', keep: 3 });
      const result = (await handle.result()) as BackupResult;
      expect(result).toMatchObject({ outcome: 'done', bytes: 50, missing: 0, removed: ['old'] });
      const parts = ['begin', 'databases', 'nuwa', 'configuration'];
      expect(calls).toEqual([...parts, 'chunks from 0', 'chunks from 2', 'end, keep 3', 'report good', 'release']);
      const progress = await handle.query<BackupProgress>('progress');
      expect(progress).toMatchObject({ phase: 'done', set: result.set, parts: { nuwa: { bytes: 10, summary: 'nuwa' } } });
    });
  });

  it('saves nothing more while it is paused', async () => {
    let release = (): void => {};
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    const beginBackup = (): Promise<void> => held;
    await play({ beginBackup }, async (calls) => {
      const handle = await start({ to: '/backups' });
      await handle.executeUpdate('pause');
      release();
      await expect
        .poll(async () => (await handle.fetchHistory()).events!.filter((event) => event.activityTaskCompletedEventAttributes).length)
        .toBe(1);
      expect((await handle.query<BackupProgress>('progress')).phase).toBe('paused');
      expect(calls).toEqual([]);
      await handle.executeUpdate('resume');
      await handle.result();
      expect(calls.slice(0, 3)).toEqual(Object.keys(SAVE_STEPS));
      await expect(handle.executeUpdate('pause')).rejects.toThrow();
    });
  });

  it('stops copying chunks at once when it is paused, holds deletions meanwhile, and goes on where it was', async () => {
    const positions: number[] = [];
    const saveChunks: Activities['saveChunks'] = async ({ position, bytesPerSecond }) => {
      positions.push(position);
      const { cancellationSignal } = Context.current();
      const beat = setInterval(() => Context.current().heartbeat({}), 100);
      if (bytesPerSecond === undefined) await whenAborted(cancellationSignal);
      clearInterval(beat);
      return {
        position: position + 1,
        chunks: 1,
        bytes: 1,
        missing: 1,
        reason: 'its disk is gone',
        chunksLeft: 1,
        done: bytesPerSecond === 7,
      };
    };
    await play({ saveChunks }, async (calls) => {
      const handle = await start({ to: '/backups' });
      await expect.poll(() => positions).toEqual([0]);
      await handle.executeUpdate('pause');
      await expect.poll(() => calls).toContain('hold');
      expect(await handle.query<BackupProgress>('progress')).toMatchObject({ phase: 'paused', parts: { files: { bytes: 1 } } });
      await handle.executeUpdate('resume');
      await expect.poll(() => positions).toEqual([0, 1]);
      await handle.executeUpdate('setRate', { args: [7] });
      expect(await handle.result()).toMatchObject({ outcome: 'incomplete', missing: 3 });
      expect(positions).toEqual([0, 1, 2]);
      expect((await handle.query<BackupProgress>('progress')).message).toBe('3 chunks cannot be read, such as: its disk is gone');
    });
  });

  it('tells at once why it cannot go on, and goes on when that is fixed', async () => {
    let isFull = true;
    const saveChunks: Activities['saveChunks'] = async ({ position }) => {
      if (isFull) throw ApplicationFailure.create({ nonRetryable: true, type: FIXABLE, message: 'the disk is full' });
      return { position: position + 2, chunks: 2, bytes: 5, missing: 0, chunksLeft: 0, done: true };
    };
    await play({ saveChunks }, async (calls) => {
      const handle = await start({ to: '/backups' });
      const message = async () => (await handle.query<BackupProgress>('progress')).message;
      await expect.poll(message).toBe('waiting, then trying again: the disk is full');
      isFull = false;
      expect(await handle.result()).toMatchObject({ outcome: 'done', missing: 0 });
      expect(calls).toContain('report good');
    });
  });

  it('fails with the reason that a person can act on', async () => {
    const saveParts = (): never => {
      throw ApplicationFailure.create({ nonRetryable: true, type: 'BadConfig', message: 'the worker has no database' });
    };
    await play({ saveParts }, async (calls) => {
      const handle = await start({ to: '/backups' });
      expect(await failureOf(handle)).toMatchObject({ type: 'BadConfig', message: 'the worker has no database' });
      expect(await handle.query<BackupProgress>('progress')).toMatchObject({ phase: 'failed', message: 'the worker has no database' });
      expect(calls).toContain('report the worker has no database');
      expect(await failureOf(await start({ to: 'backups', kep: 1 }))).toMatchObject({
        type: 'InvalidBackup',
        message: expect.stringMatching(/to: must be an absolute path.*kep: is not a known field/),
      });
    });
  });

  it('ends at once in a cluster that was restored from it', async () => {
    const saveParts = (): never => {
      throw ApplicationFailure.create({ nonRetryable: true, type: RESTORED, message: 'restored' });
    };
    await play({ saveParts }, async () => expect(await (await start({ to: '/backups' })).result()).toMatchObject({ outcome: 'restored' }));
  });
});
