import type { WorkflowFailedError, WorkflowHandle } from '@temporalio/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Activities } from '../../../activities/index.ts';
import type { PushProgress } from '../../../services/ace/contract.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { factsOf } from '../../helpers/dayu-workflows.ts';
import { openStage, play, type RunBatch, type Stage, succeed } from '../../helpers/fuxi-workflows.ts';

let stage: Stage;
beforeAll(async () => {
  stage = await openStage(['node-1']);
});
afterAll(() => stage?.close());

const built = { digest: 'd'.repeat(64), bytes: 5_000 };
const job = { name: 'shop', tasks: { run: { run: { command: ['true'] }, retry: { maxAttempts: 1 }, backup: { enabled: false } } } };
const plan = { tasks: { run: { instances: 1, bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 } } };

/** The activities of a push, which note what they did. The new version runs already, so the rollout changes nothing. */
function activitiesOf(done: string[], changed: Partial<Activities> = {}): Partial<Activities> {
  const note =
    <T>(what: string, result: T) =>
    async (): Promise<T> => {
      done.push(what);
      return result;
    };
  return {
    planBuild: note('build', job),
    measureBuild: note('measure', built),
    registerBuild: note('register', undefined),
    planRelease: note('release', { job }),
    beginRollout: note('rollout', factsOf({ 'rack-a': ['node-1'] }, { from: '2', to: '2' })),
    endRollout: async () => {},
    ...changed,
  };
}

const push = (app: string, more: object = {}): Promise<WorkflowHandle> =>
  stage.environment.client.workflow.start('acePush', {
    taskQueue: FEITIAN_QUEUE,
    workflowId: `push-${app}`,
    args: [
      { cluster: 'local', app, version: 'v2', sources: '/s.tgz', descriptor: {}, rollout: { application: app, version: '2' }, ...more },
    ],
  });
const progressOf = (handle: WorkflowHandle) => handle.query<PushProgress>('progress');

it('builds a version, runs its release command, and rolls it out', async () => {
  const done: string[] = [];
  const { result } = await play(stage, { plan, runBatch: succeed, more: activitiesOf(done) }, async () => {
    const handle = await push('shop', { release: 'migrate' });
    return { result: await handle.result(), progress: await progressOf(handle) };
  });
  expect(done).toEqual(['build', 'measure', 'register', 'release', 'rollout']);
  expect(result.result).toEqual(built);
  expect(result.progress).toMatchObject({ phase: 'done', built });
  expect(result.progress.steps).toMatchObject([
    { kind: 'build', workflowId: 'build-shop-v2' },
    { kind: 'release', workflowId: 'release-shop-v2' },
    { kind: 'rollout' },
  ]);
});

it('a build that fails ends the push with its reason, and nothing is registered', async () => {
  const done: string[] = [];
  const runBatch: RunBatch = ({ attempts: [first] }) => ({
    results: [{ ...first!, ok: false, ms: 5, code: 'ProgramFailed', message: 'exit code 3' }],
  });
  const { result } = await play(stage, { plan, runBatch, more: activitiesOf(done) }, async () => {
    const handle = await push('bad');
    const failure = await handle.result().then(
      () => expect.unreachable('it succeeded'),
      (error: WorkflowFailedError) => error.cause,
    );
    return { failure, progress: await progressOf(handle) };
  });
  expect(result.failure).toMatchObject({ type: 'ProgramFailed', message: expect.stringContaining('exit code 3') });
  expect(result.progress.phase).toBe('failed');
  expect(done).toEqual(['build']);
});
