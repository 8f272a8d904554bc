import { EventEmitter, once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { WorkflowFailedError } from '@temporalio/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import type { FilesInput } from '../../../services/fuxi/core/document/job.ts';
import { noProgress } from '../../../services/fuxi/core/task-master/progress.ts';
import type { JobProgress, JobResult } from '../../../services/fuxi/progress-contract.ts';
import { eventually } from '../../helpers/eventually.ts';
import { openStage, play, type RunBatch, type Stage, succeed } from '../../helpers/fuxi-workflows.ts';
import { replayErrors } from '../../helpers/replay.ts';

/** On a busy host a backup would start now and then, and another attempt win. */
const backup = { enabled: false };
const wordCount = {
  name: 'wordcount',
  tasks: { map: { run: { module: 'w.ts#map' }, backup }, reduce: { run: { module: 'w.ts#reduce' }, backup, instances: 2 } },
  pipes: [
    { source: { filePattern: 'pangu://local/books/*' }, destination: { accessPoint: 'map:input' } },
    { source: { accessPoint: 'map:output' }, destination: { accessPoint: 'reduce:input' }, shuffle: 'hash' },
    { source: { accessPoint: 'reduce:output' }, destination: { filePattern: 'pangu://local/out/' } },
  ],
};
const plan = {
  tasks: {
    map: {
      instances: 4,
      bytes: [10_000_000, 10_000_000, 10_000_000, 10_000_000],
      preferred: [[0], [1], [2], [0]],
      nodes: ['node-1', 'node-2', 'node-3'],
      splits: '/.fuxi/x/map/splits.json',
      inputBytes: 40_000_000,
      inputFiles: 1,
    },
    reduce: { instances: 2, bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 },
  },
};

describe('fuxiJob', () => {
  let stage: Stage;
  let ids = 0;
  beforeAll(async () => {
    stage = await openStage();
  });
  afterAll(() => stage?.close());

  const start = (document: unknown) =>
    stage.environment.client.workflow.start('fuxiJob', { taskQueue: FEITIAN_QUEUE, workflowId: `job-${++ids}`, args: [document] });
  const failureOf = (promise: Promise<unknown>) =>
    promise.then(
      () => expect.unreachable('it succeeded'),
      (error: WorkflowFailedError) => error.cause as Error & { type: string; details: unknown[] },
    );

  it('runs the tasks in order, publishes the winners once and cleans up', async () => {
    const { result, trace } = await play(
      stage,
      { plan, runBatch: succeed },
      async () => (await start(wordCount)).result() as Promise<JobResult>,
    );
    expect(result.outputs).toEqual([{ directory: 'pangu://local/out', files: 2, bytes: 10, records: 2 }]);
    expect(result.tasks.map).toMatchObject({ instances: 4, done: 4, failedAttempts: 0 });
    const order = trace.batches.map((batch) => batch.task);
    expect(order.lastIndexOf('map')).toBeLessThan(order.indexOf('reduce'));
    expect(trace.batches.find((batch) => batch.task === 'reduce')!.input).toMatchObject({
      kind: 'shuffle',
      from: [{ task: 'map', winners: { instances: 4, first: 1 } }],
    });
    expect(trace.published).toHaveLength(1);
    expect(trace.published[0]!.publications).toEqual([
      { task: 'reduce', directory: 'pangu://local/out', overwrite: false, winners: { instances: 2, first: 1, exceptions: {} } },
    ]);
    expect(trace.cleaned).toHaveLength(1);
    expect(trace.exchanges.at(-1)).toMatchObject({ want: 0, holding: [] });
  });

  it('replays when two tasks get their containers in another order than they asked for them', async () => {
    const tasks = { slow: { run: { command: ['x'] }, retry: { maxAttempts: 1 }, backup }, quick: { run: { command: ['x'] }, backup } };
    const facts = { instances: 1, bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 };
    const runBatch: RunBatch = async ({ task, attempts: [first] }, signal) => {
      if (task === 'quick') await new Promise((resolve) => signal.addEventListener('abort', resolve));
      return { results: [{ ...first!, ok: false, ms: 5, code: 'ProgramFailed', message: 'exit code 1' }] };
    };
    const { result: history } = await play(stage, { plan: { tasks: { slow: facts, quick: facts } }, runBatch }, async () => {
      stage.steps.exchange = async ({ task, want }) => {
        if (want === 0 || task === undefined) return {};
        if (task === 'slow') await delay(100);
        const node = task === 'slow' ? 'node-1' : 'node-2';
        return { grant: { epoch: '1', number: 1, containers: [{ id: task, node }], task } };
      };
      const handle = await start({ name: 'two', tasks });
      expect(await failureOf(handle.result())).toMatchObject({ type: 'ProgramFailed' });
      return { ...(await handle.fetchHistory()), id: handle.workflowId };
    });
    expect(await replayErrors({ workflowId: history.id, history })).toEqual([null]);
  });

  it('starts again with other types, if a value does not fit what the samples of its files showed, and stays paused', async () => {
    const source = { filePattern: 'pangu://local/sales.csv', format: 'csv', table: { header: true } };
    const document = {
      name: 'sales',
      tasks: { sum: { run: { sql: 'select zip from input' }, backup } },
      pipes: [{ source, destination: { accessPoint: 'sum:input' } }],
    };
    const facts = { instances: 1, bytes: [1], preferred: [[0]], nodes: ['node-1'], splits: '/x', inputBytes: 1, inputFiles: 1 };
    const suggestion = { table: 'input', types: { zip: 'text' } };
    const tables: unknown[] = [];
    const job = () => stage.environment.client.workflow.getHandle(`job-${ids}`);
    const runBatch: RunBatch = async (request, signal) => {
      if (tables.length > 1) return succeed(request, signal);
      await job().executeUpdate('pause');
      return {
        results: [{ ...request.attempts[0]!, ok: false, ms: 5, code: 'InputCorrupt', message: 'no BIGINT', facts: { suggestion } }],
      };
    };
    const { result, trace } = await play(stage, { plan: { tasks: { sum: facts } }, runBatch }, async () => {
      stage.steps.planJob = async ({ job }) => {
        tables.push((job.tasks.sum!.input as FilesInput).table);
        return { tasks: { sum: facts } };
      };
      const handle = await start(document);
      await eventually(() => expect(tables).toHaveLength(2));
      await eventually(async () => expect(await job().query('progress')).toMatchObject({ phase: 'running', paused: true }));
      await job().executeUpdate('resume');
      return handle.result() as Promise<JobResult>;
    });
    expect(tables).toEqual([{ header: true }, { header: true, types: { zip: 'text' } }]);
    expect(result.tasks.sum).toMatchObject({ done: 1, failedAttempts: 0 });
    expect([trace.cleaned.length, trace.kept]).toEqual([2, []]);
  });

  it('fails an invalid document at once with every problem and its path', async () => {
    const { result } = await play(stage, { plan, runBatch: succeed }, async () =>
      failureOf((await start({ name: 'x', tasks: { a: { run: { command: [] } } }, pipes: 7 })).result()),
    );
    expect(result).toMatchObject({ type: 'InvalidJob' });
    expect(result.details[0]).toEqual(
      expect.arrayContaining([expect.objectContaining({ path: 'tasks.a.run.command' }), expect.objectContaining({ path: 'pipes' })]),
    );
  });

  it('tries a step again that failed for a moment', async () => {
    let plans = 0;
    const onPlan = (): void => {
      if (++plans < 3) throw new Error('Pangu is away');
    };
    const { trace } = await play(stage, { plan, runBatch: succeed, onPlan }, async () => (await start(wordCount)).result());
    expect(plans).toBe(3);
    expect(trace.published).toHaveLength(1);
  });

  it('retries a failed instance on another node and leaves the reason in `why`', async () => {
    const runBatch: RunBatch = (request, signal) => {
      const [first] = request.attempts;
      if (request.task !== 'map' || first!.instance !== 2 || first!.attempt > 1) return succeed(request, signal);
      return { results: [{ ...first!, ok: false, ms: 5, code: 'ProgramFailed', message: 'ProgramFailed: exit code 3: no such luck' }] };
    };
    const { result: why, trace } = await play(stage, { plan, runBatch }, async () => {
      const handle = await start(wordCount);
      await handle.result();
      return handle.query<{ rule: string; because: string }[]>('why');
    });
    const tries = trace.batches.filter((batch) => batch.attempts.some((attempt) => batch.task === 'map' && attempt.instance === 2));
    expect(tries).toHaveLength(2);
    expect(tries[0]!.container.node).not.toBe(tries[1]!.container.node);
    expect(why).toEqual([expect.objectContaining({ rule: 'retry', because: expect.stringContaining('exit code 3') })]);
    expect(trace.published).toHaveLength(1);
  });

  it('tells the node in which image a command runs, and that it has no network', async () => {
    const map = { run: { command: ['cat'] }, image: 'pangu://local/images/a.tar', network: false, backup };
    const { trace } = await play(stage, { plan, runBatch: succeed }, async () =>
      (await start({ ...wordCount, tasks: { ...wordCount.tasks, map } })).result(),
    );
    const asked = trace.batches.map(({ task, image, network }) => [task, image, network]);
    expect(asked).toContainEqual(['map', 'pangu://local/images/a.tar', false]);
    expect(asked).toContainEqual(['reduce', undefined, undefined]);
  });

  it('fails with the root cause, publishes nothing and cleans up when an instance fails too often', async () => {
    const runBatch: RunBatch = ({ attempts }) => ({
      results: attempts.map(({ instance, attempt }) => ({
        instance,
        attempt,
        ok: false,
        ms: 5,
        code: 'ProgramFailed',
        message: 'exit code 3: no such luck',
      })),
    });
    const { result, trace } = await play(stage, { plan, runBatch }, async () => {
      const handle = await start(wordCount);
      const failure = await failureOf(handle.result());
      return { failure, progress: await handle.query<JobProgress>('progress') };
    });
    expect(result.failure).toMatchObject({
      type: 'ProgramFailed',
      message: expect.stringMatching(/^map: instance \d failed twice in the same way, .*exit code 3: no such luck/),
    });
    expect(result.progress).toMatchObject({ phase: 'failed', failure: expect.stringContaining('no such luck') });
    expect(trace.published).toEqual([]);
    expect(trace.cleaned).toHaveLength(1);
  });

  it('keeps its finished tasks if it fails, and a retry runs only the others', async () => {
    let broken = true;
    const runBatch: RunBatch = (request, signal) => {
      if (request.task !== 'reduce' || !broken) return succeed(request, signal);
      return { results: request.attempts.map((each) => ({ ...each, ok: false, ms: 5, code: 'InputCorrupt', message: 'it is torn' })) };
    };
    const first = await play(stage, { plan: { ...plan, digest: 'd' }, runBatch }, async () => failureOf((await start(wordCount)).result()));
    const [kept] = first.trace.kept;
    expect(kept).toMatchObject({
      digest: 'd',
      repairs: 0,
      planned: plan.tasks,
      done: { map: { winners: { instances: 4, first: 1 }, progress: { done: 4, bytesOut: 20 } } },
    });
    expect(Object.keys(kept!.done)).toEqual(['map']);

    broken = false;
    const { done } = kept!;
    const { result, trace } = await play(stage, { plan: { ...plan, digest: 'd', finished: { done, repairs: 0 } }, runBatch }, async () => {
      const handle = await start({ ...wordCount, retryOf: 'the-failed-run' });
      return { job: (await handle.result()) as JobResult, why: await handle.query<{ because: string }[]>('why') };
    });
    expect([...new Set(trace.batches.map(({ task }) => task))]).toEqual(['reduce']);
    expect(trace.batches[0]!.input).toMatchObject({ from: [{ task: 'map', winners: { instances: 4, first: 1 } }] });
    expect(result.job.tasks.map).toMatchObject({ instances: 4, done: 4, bytesOut: 20 });
    expect(result.why).toEqual([expect.objectContaining({ because: 'run the-failed-run has finished map; the other tasks run' })]);
    expect(trace.published).toHaveLength(1);
  });

  it('makes lost outputs of a task again that an earlier run has finished, in attempts with new numbers', async () => {
    let lost = false;
    const runBatch: RunBatch = (request, signal) => {
      if (request.task !== 'reduce' || lost) return succeed(request, signal);
      lost = true;
      const gone = { code: 'ShuffleLost' as const, message: 'node-2 is gone', lost: { task: 'map', instances: [3] } };
      return { results: [{ ...request.attempts[0]!, ok: false, ms: 5, ...gone }] };
    };
    const winners = { instances: 4, first: 1, exceptions: { 1: 1001 } };
    const finished = { done: { map: { winners, progress: noProgress(4, 0) } }, repairs: 1 };
    const { trace } = await play(stage, { plan: { ...plan, finished }, runBatch }, async () =>
      (await start({ ...wordCount, retryOf: 'the-failed-run' })).result(),
    );
    const again = trace.batches.filter(({ task }) => task === 'map').flatMap(({ attempts }) => attempts);
    expect(again).toEqual([expect.objectContaining({ instance: 3, attempt: 2001 })]);
    expect(trace.batches.at(-1)!.input).toMatchObject({ from: [{ winners: { exceptions: { 1: 1001, 3: 2001 } } }] });
  });

  it('makes just the lost shuffle outputs again, and the reader goes on with the new ones', async () => {
    let lost = false;
    const runBatch: RunBatch = (request, signal) => {
      if (request.task !== 'reduce' || lost) return succeed(request, signal);
      lost = true;
      const [first] = request.attempts;
      return {
        results: [
          {
            ...first!,
            ok: false,
            ms: 5,
            code: 'ShuffleLost',
            message: 'ShuffleLost: node-2 is gone',
            lost: { task: 'map', instances: [1, 3] },
          },
        ],
      };
    };
    const { result, trace } = await play(stage, { plan, runBatch }, async () => (await start(wordCount)).result() as Promise<JobResult>);
    const again = trace.batches.filter((batch) => batch.task === 'map' && batch.attempts[0]!.attempt > 1_000);
    expect(again.flatMap((batch) => batch.attempts.map((attempt) => attempt.instance)).sort()).toEqual([1, 3]);
    const lastReduce = trace.batches.filter((batch) => batch.task === 'reduce').at(-1)!;
    expect(lastReduce.input).toMatchObject({ from: [{ winners: { instances: 4, first: 1, exceptions: { 1: 1001, 3: 1001 } } }] });
    expect(result.tasks.map).toMatchObject({ done: 4, rerun: 2 });
    expect(trace.published).toHaveLength(1);
  });

  it('kills what runs and cleans up when it is cancelled', async () => {
    let killed = 0;
    const runBatch: RunBatch = (_request, signal) =>
      new Promise((_, reject) => {
        signal.addEventListener('abort', () => {
          killed++;
          reject(signal.reason);
        });
      });
    const { trace } = await play(stage, { plan, runBatch }, async (trace) => {
      const handle = await start(wordCount);
      await expect.poll(() => trace.batches.length).toBeGreaterThanOrEqual(3);
      await handle.cancel();
      const error = await failureOf(handle.result());
      expect(error.name).toBe('CancelledFailure');
      expect(await handle.query<JobProgress>('progress')).toMatchObject({ phase: 'cancelled' });
    });
    expect(killed).toBe(trace.batches.length);
    expect(trace.cleaned).toHaveLength(1);
    expect(trace.published).toEqual([]);
  });

  it('starts nothing while paused, and refuses what makes no sense', async () => {
    const { trace } = await play(stage, { plan, runBatch: succeed }, async (trace) => {
      const handle = await start(wordCount);
      await handle.executeUpdate('pause');
      const before = trace.published.length;
      await expect(handle.executeUpdate('pause')).rejects.toThrow();
      await expect(handle.executeUpdate('setPriority', { args: [77] })).rejects.toThrow();
      await handle.executeUpdate('setPriority', { args: [9] });
      expect(before).toBe(0);
      await handle.executeUpdate('resume');
      await handle.result();
    });
    expect(trace.published).toHaveLength(1);
  });

  it('pauses one task, and the others go on', async () => {
    const { trace } = await play(stage, { plan, runBatch: succeed }, async (trace) => {
      const handle = await start(wordCount);
      await handle.executeUpdate('pause', { args: ['reduce'] });
      await expect(handle.executeUpdate('pause', { args: ['reduce'] })).rejects.toThrow();
      await expect(handle.executeUpdate('pause', { args: ['sort'] })).rejects.toThrow();
      await expect
        .poll(async () => (await handle.query<JobProgress>('progress')).tasks)
        .toMatchObject({ map: { done: 4 }, reduce: { paused: true } });
      expect(trace.batches.filter(({ task }) => task === 'reduce')).toEqual([]);
      await handle.executeUpdate('resume', { args: ['reduce'] });
      await handle.result();
    });
    expect(trace.published).toHaveLength(1);
  });

  it('starts an instance again on request, on another node', async () => {
    const stuck: string[] = [];
    const runBatch: RunBatch = (request, signal) => {
      const [first] = request.attempts;
      if (request.task !== 'map' || first!.instance !== 0 || first!.attempt > 1) return succeed(request, signal);
      stuck.push(request.container.node);
      return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    };
    const { result: why, trace } = await play(stage, { plan, runBatch }, async () => {
      const handle = await start(wordCount);
      await expect.poll(() => stuck.length).toBe(1);
      await expect(handle.executeUpdate('retryInstance', { args: ['map', 4] })).rejects.toThrow();
      await handle.executeUpdate('retryInstance', { args: ['map', 0] });
      await handle.result();
      return handle.query<{ rule: string }[]>('why');
    });
    expect(why).toEqual([expect.objectContaining({ rule: 'asked' })]);
    const second = trace.batches.find(
      ({ task, attempts }) => task === 'map' && attempts.some(({ instance, attempt }) => instance === 0 && attempt === 2),
    );
    expect(second!.container.node).not.toBe(stuck[0]);
  });

  it('fails when its timeout has passed, and kills what runs', async () => {
    let killed = 0;
    const runBatch: RunBatch = (_, signal) =>
      new Promise((_, reject) =>
        signal.addEventListener('abort', () => {
          killed++;
          reject(signal.reason);
        }),
      );
    const { result, trace } = await play(stage, { plan, runBatch }, async () =>
      failureOf((await start({ ...wordCount, timeout: '3s' })).result()),
    );
    expect(result).toMatchObject({ type: 'TimedOut', message: "the tasks did not end within the job's timeout of 3 s" });
    expect(killed).toBe(trace.batches.length);
    expect(trace.cleaned).toHaveLength(1);
  });

  it('runs the tasks of a large job as child workflows, and then holds no containers itself', async () => {
    const map = { ...plan.tasks.map, instances: 300, bytes: Array(300).fill(0), preferred: Array(300).fill([0]) };
    const { result, trace } = await play(stage, { plan: { tasks: { ...plan.tasks, map } }, runBatch: succeed }, async () => {
      const handle = await start(wordCount);
      await handle.signal('resync', { epoch: 'two' });
      return (await handle.result()) as JobResult;
    });
    expect(result.tasks.map).toMatchObject({ done: 300 });
    expect([...new Set(trace.exchanges.map(({ taskWorkflowId }) => taskWorkflowId))].sort()).toEqual([
      `job-${ids}`,
      `job-${ids}/map`,
      `job-${ids}/reduce`,
    ]);
    expect(trace.exchanges).toContainEqual(expect.objectContaining({ taskWorkflowId: `job-${ids}`, epoch: 'two', want: 0, holding: [] }));
  });

  it('runs 20 TaskMasters of a task with 100,000 instances at once, and the next one when one has ended', async () => {
    const runBatch: RunBatch = (request, signal) => {
      if (request.taskWorkflowId.endsWith('.0')) return succeed(request, signal);
      return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    };
    const none = { bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 };
    const many = { ...none, instances: 100_000, facts: '/.fuxi/x/many/facts.json' };
    const asking = new EventEmitter();
    const onExchange = ({ taskWorkflowId }: { taskWorkflowId: string }) => void asking.emit(taskWorkflowId.split('/').at(-1)!);
    const hasNextBegun = once(asking, 'many.20');
    const { trace } = await play(
      stage,
      { plan: { tasks: { many } }, runBatch, onExchange, containers: 10, containersEach: 1 },
      async () => {
        const handle = await start({ name: 'many', tasks: { many: { run: { command: ['true'] }, backup } } });
        await hasNextBegun;
        await handle.cancel();
        await failureOf(handle.result());
      },
    );
    expect(new Set(trace.exchanges.map(({ taskWorkflowId }) => taskWorkflowId)).size).toBe(21);
    // The TaskMasters know where their input is.
    expect(Object.values(trace.exchanges[0]!.prefer).sort()).toEqual([333, 333, 334]);
  });

  it('tells a new FuxiMaster which containers its tasks hold', async () => {
    let release = (): void => {};
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    const runBatch: RunBatch = (request, signal) => released.then(() => succeed(request, signal));
    await play(stage, { plan, runBatch }, async (trace) => {
      const handle = await start(wordCount);
      await expect.poll(() => trace.batches.length).toBe(3);
      await handle.signal('resync', { epoch: 'two' });
      await expect.poll(() => trace.exchanges.at(-1)).toMatchObject({ epoch: 'two', task: 'map', siblings: [], grantSeen: 0 });
      expect(trace.exchanges.at(-1)!.holding).toHaveLength(3);
      release();
    });
  });
});
