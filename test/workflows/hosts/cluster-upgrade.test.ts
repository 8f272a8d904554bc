import { ApplicationFailure } from '@temporalio/activity';
import type { WorkflowHandle } from '@temporalio/client';
import { Worker } from '@temporalio/worker';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Activities } from '../../../activities/index.ts';
import { sendUpdate } from '../../../infra/temporal/follow-workflow.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import {
  type StepOutcome,
  UPGRADE_ID,
  UPGRADE_WORKFLOW,
  type UpgradePlan,
  type UpgradeProgress,
  type UpgradeStep,
} from '../../../services/hosts/upgrade-contract.ts';
import { openStage, type Stage } from '../../helpers/fuxi-workflows.ts';

const switchOf = (host: string): UpgradeStep => ({
  kind: 'switch',
  host,
  from: { release: 'old', temporal: '1.8.0' },
  to: { release: 'new', temporal: '1.8.0' },
});
const PLAN: UpgradePlan = {
  to: 'new',
  checks: [{ kind: 'task', release: 'new', task: { kind: 'replay' } }],
  steps: [switchOf('a'), switchOf('b'), { kind: 'task', release: 'new', task: { kind: 'schema', temporal: '1.9.0' } }],
  notes: [],
};

/** What happens at the first call of a step. Any other call finds its step done. */
type Script = Record<string, (handle: WorkflowHandle) => Promise<StepOutcome>>;

let stage: Stage;
let stop: () => Promise<void>;
let script: Script;
let calls: string[];
const current = (): WorkflowHandle => stage.environment.client.workflow.getHandle(UPGRADE_ID);

beforeAll(async () => {
  stage = await openStage([]);
  const activities: Pick<Activities, 'beginUpgrade' | 'advanceUpgrade' | 'endUpgrade'> = {
    async beginUpgrade({ document }) {
      if (document.to === 'previous') throw ApplicationFailure.nonRetryable('no other version', 'UpgradeRefused');
      return PLAN;
    },
    async advanceUpgrade({ step }) {
      const name = step.kind === 'task' ? step.task.kind : `${step.host}:${step.to.release}`;
      const act = calls.includes(name) ? undefined : script[name];
      calls.push(name);
      return (await act?.(current())) ?? { state: 'done' };
    },
    endUpgrade: async ({ prunes }) => void calls.push(prunes ? 'prune' : 'end'),
  };
  const worker = await Worker.create({ connection: stage.environment.nativeConnection, taskQueue: FEITIAN_QUEUE, activities });
  const running = worker.run();
  stop = () => {
    worker.shutdown();
    return running;
  };
});
afterAll(async () => {
  await stop?.();
  await stage?.close();
});

function start(played: Script, document: object = {}, workflowId = UPGRADE_ID): Promise<WorkflowHandle> {
  [script, calls] = [played, []];
  return stage.environment.client.workflow.start(UPGRADE_WORKFLOW, {
    taskQueue: FEITIAN_QUEUE,
    workflowId,
    args: [{ to: '1.0.0-0123456789', ...document }],
  });
}

const fails = async (): Promise<StepOutcome> => ({ state: 'failed', reason: 'broken' });
const crashes = (): Promise<StepOutcome> => Promise.reject(new Error('the worker has died'));
const after =
  (message: string, state: StepOutcome['state']) =>
  async (handle: WorkflowHandle): Promise<StepOutcome> => {
    await (message === 'cancel' ? handle.cancel() : sendUpdate(handle, message));
    return { state, reason: '' };
  };

test.each<[string, Script, string, string, object?]>([
  ['repeats a step whose worker died', { 'a:new': crashes }, 'replay a:new a:new b:new schema prune', 'done'],
  ['stops after the checks if asked to', {}, 'replay end', 'done', { check: true }],
  ['lets hosts join again after a refusal', {}, 'end', 'failed', { to: 'previous' }],
  ['changes nothing if a check fails', { replay: fails }, 'replay end', 'failed'],
  ['takes all hosts back if one fails', { 'b:new': fails }, 'replay a:new b:new b:old a:old end', 'rolled-back'],
  ['stops if a host cannot go back', { 'b:new': fails, 'b:old': fails }, 'replay a:new b:new b:old end', 'failed'],
  ["does not go back past Temporal's schema", { schema: fails }, 'replay a:new b:new schema end', 'failed'],
  ['finishes the current host before an abort', { 'a:new': after('abort', 'silent') }, 'replay a:new a:new a:old end', 'rolled-back'],
  ['finishes the current host before a cancellation', { 'a:new': after('cancel', 'switching') }, 'replay a:new a:new end', 'cancelled'],
  ['is cancelled at once while it waits', { 'b:new': after('cancel', 'waiting') }, 'replay a:new b:new end', 'cancelled'],
])('an upgrade %s', async (_, played, expected, phase, document) => {
  const handle = await start(played, document);
  await handle.result().catch(() => {});
  expect(calls.join(' ')).toBe(expected);
  expect(await handle.query('progress')).toMatchObject({ phase });
  expect((await handle.describe()).status.name).toBe({ failed: 'FAILED', cancelled: 'CANCELLED' }[phase] ?? 'COMPLETED');
});

test('an upgrade pauses between two hosts', async () => {
  const handle = await start({ 'a:new': after('pause', 'switching') });
  await expect.poll(() => handle.query<UpgradeProgress>('progress')).toMatchObject({ phase: 'paused', message: 'switch b to new' });
  expect(calls.join(' ')).toBe('replay a:new a:new');
  expect(await handle.query('plan')).toEqual(PLAN);
  await expect(sendUpdate(handle, 'setRate', [1])).rejects.toThrow('no rate');
  await sendUpdate(handle, 'resume');
  expect(await handle.result()).toMatchObject({ phase: 'done' });
});

test.each([
  [{ to: '../../etc' }, UPGRADE_ID],
  [{}, 'a-second-upgrade'],
])('the document %j with the id %s is refused', async (document, id) => {
  await expect((await start({}, document, id)).result()).rejects.toMatchObject({ cause: { type: 'InvalidUpgrade' } });
  expect(calls).toEqual([]);
});
