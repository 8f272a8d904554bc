import type { ApplicationFailure, CancelledFailure } from '@temporalio/common';
import { MockActivityEnvironment } from '@temporalio/testing';
import { DefaultLogger } from '@temporalio/worker';
import { expect, test } from 'vitest';
import { type BatchRunner, KeptBatches } from '../../../../activities/fuxi/run/kept-batches.ts';
import { createResumeBatch, createRunBatch } from '../../../../activities/fuxi/run/run-batch.ts';
import type { BatchSelector } from '../../../../services/fuxi/attempt-contract.ts';
import type { AttemptResult, BatchRequest, BatchResult } from '../../../../services/fuxi/batch-contract.ts';
import type { FuxiError } from '../../../../services/fuxi/contract.ts';
import { ManualClock } from '../../../helpers/manual-clock.ts';

const quiet = () => new MockActivityEnvironment({}, { logger: new DefaultLogger('ERROR') });

const request = {
  task: 'map',
  container: { id: 'c', node: 'node-3' },
  attempts: [],
  program: { command: [] },
} as unknown as BatchRequest & { program: never };
const done = (instance: number): AttemptResult => ({
  instance,
  attempt: 1,
  ok: true,
  ms: 1,
  bytesIn: 0,
  bytesOut: 0,
  recordsIn: 0,
  recordsOut: 0,
});
const failed = (instance: number, message: string, attempt = 1): AttemptResult => ({
  instance,
  attempt,
  ok: false,
  ms: 1,
  code: 'ProgramFailed',
  message,
});

const runs = (runBatch: BatchRunner['runBatch']) => createRunBatch(new KeptBatches({ runBatch, liveSession: () => 's' }, async () => true));
const failureOf = (run: Promise<unknown>): Promise<unknown> =>
  run.then(
    () => {
      throw new Error('it did not fail');
    },
    (error) => error,
  );

test('a batch that went well returns its results and told its heartbeats', async () => {
  const environment = quiet();
  const beats: unknown[] = [];
  environment.on('heartbeat', (details) => beats.push(details));
  const activity = runs(async (_request, { heartbeat }) => {
    heartbeat({ done: 1, of: 2 });
    return { results: [done(0), done(1)] };
  });
  expect(await environment.run(activity, request)).toEqual({ results: [done(0), done(1)] });
  expect(beats).toEqual([{ done: 1, of: 2 }]);
});

test('a failed attempt fails the activity with one readable line, and all results go with it', async () => {
  const results = [done(11), failed(12, 'exit code 3: no such table\nend of standard error:\none\nno such table', 2)];
  const activity = runs(async () => ({ results }));
  const failure = (await failureOf(quiet().run(activity, request))) as ApplicationFailure;
  expect(failure).toMatchObject({
    type: 'AttemptFailed',
    nonRetryable: true,
    message: 'map 12, attempt 2 on node-3: ProgramFailed: exit code 3: no such table',
    details: [{ results }],
  });
});

test('when very many attempts failed, the details stay within what the engine takes', async () => {
  const results = Array.from({ length: 200 }, (_, i) => failed(i, `exit code 1: ${i}\n${'x'.repeat(4096)}`));
  const failure = (await failureOf(
    quiet().run(
      runs(async () => ({ results })),
      request,
    ),
  )) as ApplicationFailure;
  const [{ results: told }] = failure.details as [BatchResult];
  expect(told.length).toBe(200);
  expect(told[0]).toEqual(results[0]);
  expect(told[199]).toMatchObject({ message: 'exit code 1: 199' });
  expect(JSON.stringify(told).length).toBeLessThan(500_000);
});

/** A batch that goes on until it is given up, and says why. */
const endless: BatchRunner['runBatch'] = (_request, { signal }) =>
  new Promise((resolve) => {
    signal.addEventListener('abort', () => {
      const { code, reason } = signal.reason as FuxiError;
      resolve({ results: [{ instance: 0, attempt: 1, ok: false, ms: 1, code, message: reason }] });
    });
  });

test('a cancelled activity gives the batch up and ends as cancelled', async () => {
  const environment = quiet();
  const ended = failureOf(environment.run(runs(endless), request));
  environment.cancel();
  const failure = (await ended) as CancelledFailure;
  expect(failure.name).toBe('CancelledFailure');
  expect(failure.details).toMatchObject([{ results: [{ code: 'Killed', message: 'it was cancelled' }] }]);
});

test('a worker that shuts down gives the batch up and reports what ran as lost with its node', async () => {
  const environment = quiet();
  const ended = failureOf(environment.run(runs(endless), request));
  environment.cancel('WORKER_SHUTDOWN');
  const failure = (await ended) as ApplicationFailure;
  expect(failure).toMatchObject({
    type: 'AttemptFailed',
    message: 'map 0, attempt 1 on node-3: NodeLost: its Tubo is stopping',
    details: [{ results: [{ code: 'NodeLost' }] }],
  });
});

/** A running batch whose activity has timed out, while Temporal does not answer. */
async function timedOutBatch() {
  const clock = new ManualClock();
  const world: { session?: string; isRunning?: boolean; finish?(result: BatchResult): void } = { session: 's' };
  const runner: BatchRunner = { runBatch: () => new Promise((resolve) => (world.finish = resolve)), liveSession: () => world.session };
  const batches = new KeptBatches(runner, async () => world.isRunning ?? Promise.reject(new Error('no answer')), clock);
  const first = quiet();
  const ended = failureOf(first.run(createRunBatch(batches), request));
  first.cancel('TIMED_OUT');
  await ended;
  const { signal } = batches.find(request)!.abort;
  const pass = async (seconds: number): Promise<void> => {
    for (let i = 0; i < seconds; i++) await Promise.all([clock.advance(1_000), new Promise(setImmediate)]);
  };
  return { batches, world, signal, pass, resume: () => quiet().run(createResumeBatch(batches), request) };
}

test.each([true, false])('a batch outlasts an outage of Temporal, and is resumed (ended meanwhile: %s)', async (hasEnded) => {
  const { world, signal, pass, resume } = await timedOutBatch();
  if (hasEnded) world.finish!({ results: [done(0)] });
  await pass(hasEnded ? 500 : 2_000);
  const resumed = resume();
  await pass(200);
  world.finish!({ results: [done(0)] });
  expect(await resumed).toEqual({ results: [done(0)] });
  expect(signal.aborted).toBe(false);
});

test.each([
  ['its workflow has ended', { isRunning: false }, 2],
  ['its node was given up', { session: 'later' }, 2],
  ['its node is cut off', { session: undefined }, 5],
  ['its TaskMaster does not want it', { isRunning: true }, 605],
])('a batch without an activity is killed when %s', async (_, change, seconds) => {
  const { world, signal, pass, resume } = await timedOutBatch();
  Object.assign(world, change);
  await pass(seconds);
  expect(signal.aborted).toBe(true);
  await expect(resume()).rejects.toMatchObject({ type: 'NodeLost' });
});

test('a batch without an activity is killed when its workflow cancels it', async () => {
  const { batches, signal, pass } = await timedOutBatch();
  batches.expectCancellation({ taskRunId: request.taskRunId });
  await pass(2);
  expect(signal.aborted).toBe(true);
});

const selector = { taskRunId: request.taskRunId, container: request.container.id, batch: request.batch };

test.each<[string, { cancelled?: BatchSelector; session?: string; timeoutMs?: number }, number]>([
  ['runs undisturbed', {}, 4],
  ['has a neighbour that is cancelled', { cancelled: { ...selector, batch: 99 } }, 4],
  ['is cancelled', { cancelled: selector }, 60],
  ['belongs to a terminated workflow', { cancelled: { taskRunId: request.taskRunId } }, 60],
  ['is on a node that was given up', { session: 'later' }, 60],
  ['belongs to a workflow of an earlier release', { timeoutMs: 8_000 }, 60],
])('the heartbeats of a minute, if a batch %s', async (_, { cancelled, session = 's', timeoutMs = 30_000 }, expected) => {
  const [clock, world] = [new ManualClock(), { session: 's', sent: 0, tick() {} }];
  const runner: BatchRunner = {
    runBatch: (_, { heartbeat }) => new Promise(() => (world.tick = () => heartbeat({ done: 0, of: 1 }))),
    liveSession: () => world.session,
  };
  const batches = new KeptBatches(runner, async () => true, clock);
  if (cancelled) batches.expectCancellation(cancelled);
  batches.start(request, { info: { heartbeatTimeoutMs: timeoutMs }, heartbeat: () => world.sent++ });
  world.session = session;
  for (let second = 0; second < 60; second++) {
    await clock.advance(1_000);
    world.tick();
  }
  expect(world.sent).toBe(expected);
});

test('a batch that Temporal has never delivered fails no attempt, unless an earlier Tubo may have run it', async () => {
  const resume = createResumeBatch(new KeptBatches({} as never, async () => true));
  expect(await quiet().run(resume, request, Date.now())).toEqual({ results: [] });
  await expect(quiet().run(resume, request, Date.now() - 5_000)).rejects.toMatchObject({ type: 'NodeLost' });
});
