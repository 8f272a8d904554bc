import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ApplicationFailure, Context } from '@temporalio/activity';
import { DefaultLogger, Runtime } from '@temporalio/worker';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { register as registerBackup } from '../../infra/cli/backup/backup.ts';
import { register as registerWork } from '../../infra/cli/cluster/work.ts';
import { register as registerDayu } from '../../infra/cli/dayu/dayu.ts';
import { runOssWork } from '../../infra/cli/oss/oss-work.ts';
import { register as registerFs } from '../../infra/cli/pangu/fs.ts';
import { SAVE_STEPS } from '../../services/backup/contract.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import { openStage, type Stage } from '../helpers/fuxi-workflows.ts';
import { playWork, type WorkPlay, whenAborted } from '../helpers/pangu-work.ts';
import { LEAVING, ShrinkStage } from '../helpers/shrink-workflow.ts';
import { type Ran, runVerbs } from './cli-stage.ts';

let dir: string;
let stage: Stage;

beforeAll(async () => {
  // What workers log would stand among what the verbs print.
  Runtime.install({ logger: new DefaultLogger('ERROR', () => {}) });
  dir = await mkdtemp(join(tmpdir(), 'feitian-test-follow-'));
  stage = await openStage([LEAVING]);
  const info = {
    name: 'local',
    temporal: { address: stage.environment.address, namespace: 'default', ui: 'http://ui' },
    postgres: { url: 'postgres://nowhere' },
    nuwa: { kuafu: [], zookeeper: [] },
    nodes: [],
    processes: [],
    admin: { keyFile: '' },
  };
  await writeFile(join(dir, 'cluster.json'), JSON.stringify(info));
});

afterAll(async () => {
  await stage?.close();
  await rm(dir, { recursive: true });
});

const feitian = (...args: string[]): Promise<Ran> =>
  runVerbs([registerFs, registerWork, registerDayu, registerBackup], [...args, '--dir', dir]);
const withWork = (onStep: WorkPlay['onStep'], act: () => Promise<void>, activities: object = {}): Promise<unknown> =>
  playWork(stage, { onStep, activities }, act);

test('work is started, watched to its end, and its result printed', async () => {
  await withWork(
    (count) => ({ done: count % 2 === 0, bytesLeft: 0, replicasLeft: 0 }),
    async () => {
      const { code, stdout, stderr } = await feitian('fs', 'balance', '--id', 'watched', '--watch');
      expect([code, stdout]).toEqual([0, expect.stringMatching(/^watched\nhttp:\/\/ui\/\S+\nbalance done, .*\n2 replicas, 200 B\n/)]);
      expect(stderr).toMatch(/ (ms|s) {2}done: 2 replicas, 200 B\n$/);

      const ended = JSON.parse((await feitian('fs', 'balance', '--id', 'waited', '--wait', '--json')).stdout);
      expect(Object.keys(ended)).toEqual(['id', 'runId', 'ui', 'result', 'progress']);
      expect(ended).toMatchObject({ id: 'waited', result: { outcome: 'done' }, progress: { phase: 'done' } });

      const again = JSON.parse((await feitian('fs', 'watch', 'waited', '--json')).stdout);
      expect(Object.keys(again)).toEqual(['id', 'result', 'progress']);
    },
  );
});

test('work that fails is told of with exit code 1, also when it is refused right after its start', async () => {
  const failing = (): never => {
    throw ApplicationFailure.nonRetryable('no node has room', 'NoRoom');
  };
  await withWork(failing, async () => {
    const ran = await feitian('fs', 'balance', '--wait', '--json');
    expect(ran).toMatchObject({ code: 1, stderr: expect.stringContaining('NoRoom: no node has room') });
    expect(JSON.parse(ran.stdout)).toMatchObject({ failure: { type: 'NoRoom' }, progress: { phase: 'failed' } });
  });
  await withWork(
    () => ({}),
    async () => {
      for (const verb of ['fs drain node-9', 'dayu expand --nodes node-1:rack-a', 'dayu shrink node-9']) {
        const refused = await feitian(...verb.split(' '), '--json');
        expect(refused, verb).toMatchObject({ code: 1, stderr: expect.stringContaining('NoRoom: no node has room') });
      }
    },
    { planWork: failing, checkExpand: failing, beginShrink: failing },
  );
});

test('running work is paused, slowed down and cancelled through the aliases in `fs`', async () => {
  await withWork(
    () => delay(100, {}),
    async () => {
      expect(JSON.parse((await feitian('fs', 'balance', '--id', 'long', '--json')).stdout)).toMatchObject({
        id: 'long',
        runId: expect.any(String),
      });
      expect(await feitian('fs', 'resume', 'nothing')).toMatchObject({ code: 1, stderr: expect.stringContaining('no long work') });
      expect((await feitian('fs', 'pause', 'long')).stdout).toMatch(/^balance paused/);
      const slower = JSON.parse((await feitian('fs', 'rate', 'long', '20MiB', '--json')).stdout);
      expect(slower).toMatchObject({ id: 'long', progress: { bytesPerSecond: 20 * 1024 * 1024 } });
      expect(await feitian('fs', 'rate', 'long', 'fast')).toMatchObject({ code: 2, stderr: expect.stringContaining('not a size') });
      expect(await feitian('fs', 'cancel', 'long')).toMatchObject({ code: 0, stdout: 'long is being cancelled\n' });
      expect(await feitian('fs', 'watch', 'long')).toMatchObject({ code: 1 });
    },
  );
});

/** An activity that works until it is told to stop. */
const untilStopped = (result: object) => async (): Promise<object> => {
  const context = Context.current();
  const beat = setInterval(() => context.heartbeat(), 100);
  await whenAborted(context.cancellationSignal);
  clearInterval(beat);
  return result;
};
const BYTES = ['20MiB', 'at up to 20 MiB per second'] as const;

test.each([
  ['dayuExpand', { nodes: [{ id: 'node-5', rack: 'rack-a' }] }, ...BYTES],
  ['dayuShrink', { nodes: ['node-1'] }, ...BYTES],
  ['clusterBackup', { to: '/backups' }, ...BYTES],
  ['ossEmpty', { bucket: 'photos' }, '200', 'at up to 200 objects per second'],
])('%s is listed, and paused, slowed down, continued and cancelled by its id', async (type, document, rate, shownRate) => {
  const id = `steered-${type}`;
  await withWork(
    async (_count, _of, signal) => {
      await whenAborted(signal);
      return {};
    },
    async () => {
      await stage.environment.client.workflow.start(type, { taskQueue: FEITIAN_QUEUE, workflowId: id, args: [document] });
      const listed = async (): Promise<unknown> => JSON.parse((await feitian('work', 'list', '--json')).stdout);
      await expect.poll(listed).toContainEqual({ id, type, phase: expect.any(String), startedAtMs: expect.any(Number) });
      expect((await feitian('work', 'list')).stdout).toMatch(new RegExp(`^${id} +${type} `, 'm'));
      expect(await feitian('work', 'pause', id)).toMatchObject({ code: 0, stdout: expect.stringContaining('paused') });
      expect((await feitian('work', 'list')).stdout).toMatch(new RegExp(`^${id} +${type} +paused `, 'm'));
      expect(await feitian('work', 'rate', id, rate)).toMatchObject({ code: 0, stdout: expect.stringContaining(shownRate) });
      expect(await feitian('work', 'resume', id)).toMatchObject({ code: 0, stdout: expect.not.stringContaining('paused') });
      expect(await feitian('work', 'cancel', id)).toMatchObject({ code: 0, stdout: `${id} is being cancelled\n` });
      expect(await feitian('work', 'watch', id)).toMatchObject({ code: 1, stdout: expect.stringContaining('cancelled') });
    },
    {
      checkExpand: async () => ({ nodesAfter: 5 }),
      addNode: async () => ({ keeper: 'launcher' }),
      awaitNode: async () => {},
      beginShrink: async () => ({ nodes: [{ id: 'node-1', rack: 'rack-a', replicas: 3, bytes: 300 }], nodesAfter: 3 }),
      endShrink: async () => {},
      beginBackup: async () => {},
      saveParts: async ({ step }: { step: keyof typeof SAVE_STEPS }) =>
        Object.fromEntries(SAVE_STEPS[step].map((part) => [part, { bytes: 10, summary: part }])),
      saveChunks: untilStopped({ position: 1, chunks: 1, bytes: 5, missing: 0, chunksLeft: 1, done: false }),
      holdDeletions: async () => {},
      reportBackup: async () => {},
      ossStep: untilStopped({ objects: 2, bytes: 10, done: false, message: '' }),
    },
  );
});

test('work that has ended or does not exist cannot be paused, and the message says what to do', async () => {
  const second = new AbortController();
  await withWork(
    async (count) => {
      if (count > 1) await whenAborted(second.signal);
      return { done: true };
    },
    async () => {
      await feitian('fs', 'balance', '--id', 'ended', '--wait');
      expect(await feitian('fs', 'pause', 'ended')).toMatchObject({
        code: 1,
        stderr: 'feitian: ended has already ended (completed); see its result with: feitian work watch ended\n',
      });
      await feitian('fs', 'balance', '--id', 'running');
      const refusal = async (): Promise<string> => (await feitian('fs', 'pause', 'unknown')).stderr;
      await expect.poll(refusal).toMatch(/^feitian: there is no long work unknown; these run now: .*\brunning\b/);
      second.abort();
      expect(await feitian('fs', 'watch', 'running')).toMatchObject({ code: 0 });
    },
  );
});

test('a shrink whose node is already leaving cannot be cancelled', async () => {
  const shrinking = await ShrinkStage.open(stage);
  try {
    shrinking.held = true;
    await feitian('dayu', 'shrink', LEAVING, '--id', 'leaving');
    await expect.poll(() => shrinking.looks).toBeGreaterThan(0);
    expect(await feitian('fs', 'cancel', 'leaving')).toMatchObject({ code: 1, stderr: expect.stringContaining('already leaving') });
    shrinking.held = false;
    expect(await feitian('fs', 'watch', 'leaving')).toMatchObject({ code: 0 });
  } finally {
    await shrinking.close();
  }
});

test('a node that leaves is followed until it has gone', async () => {
  const shrinking = await ShrinkStage.open(stage);
  try {
    const { code, stdout } = await feitian('dayu', 'shrink', LEAVING, '--watch');
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^shrink-node-1-\w{6}\nhttp:\/\/ui\/\S+\nnode .*\nnode-1 .*\ndone, /s)]);
  } finally {
    await shrinking.close();
  }
  expect(await feitian('dayu', 'shrink', LEAVING, LEAVING)).toMatchObject({ code: 2, stdout: '' });
});

test('a backup is followed unless nobody waits', async () => {
  const activities = {
    beginBackup: async () => {},
    saveParts: async ({ step }: { step: keyof typeof SAVE_STEPS }) =>
      Object.fromEntries(SAVE_STEPS[step].map((part) => [part, { bytes: 10, summary: part }])),
    saveChunks: async () => ({ position: 1, chunks: 1, bytes: 5, missing: 0, chunksLeft: 0, done: true }),
    holdDeletions: async () => {},
    endBackup: async () => ({ removed: [] }),
    reportBackup: async () => {},
  };
  await withWork(
    () => ({}),
    async () => {
      const { code, stdout, stderr } = await feitian('backup', dir);
      expect([code, stdout]).toEqual([0, expect.stringMatching(/^part .*\nbackup \S+ done, .*\n$/s)]);
      expect(stderr).toMatch(/^http:\/\/ui\/\S+\n/);
      expect((await feitian('backup', dir, '--no-wait')).stdout).toMatch(/^http:\/\/ui\/\S+\n$/);
    },
    activities,
  );
});

test('work on a bucket is started, and shown until it has ended', async () => {
  const ossStep = async () => ({ objects: 2, bytes: 10, done: true, message: '' });
  const run = (options: object) =>
    runVerbs(
      [
        (program) =>
          void program
            .command('run')
            .action(() => runOssWork('empty', { user: 'alice', bucket: 'photos' }, { dir, wait: true, ...options })),
      ],
      ['run'],
    );
  await withWork(
    () => ({}),
    async () => {
      expect(await run({})).toMatchObject({ code: 0, stdout: '', stderr: expect.stringContaining('done: 2 objects, 10 B') });
      expect(JSON.parse((await run({ json: true })).stdout)).toMatchObject({ id: expect.stringMatching(/^oss-empty-photos-/), objects: 2 });
      expect((await run({ wait: false })).stdout).toMatch(/^oss-empty-photos-\w{6}\nhttp:\/\/ui\/\S+\n$/);
    },
    { ossStep },
  );
});
