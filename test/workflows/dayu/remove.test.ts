import type { WorkflowFailedError } from '@temporalio/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DayuError } from '../../../services/dayu/contract.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { factsOf, failing, playRollout } from '../../helpers/dayu-workflows.ts';
import { openStage, type Stage } from '../../helpers/fuxi-workflows.ts';

let stage: Stage;
beforeAll(async () => {
  stage = await openStage(['node-1', 'node-2']);
});
afterAll(() => stage?.close());

const facts = factsOf({ 'rack-a': ['node-1', 'node-2'] }, { from: '1.0.0', to: '2.0.0' });
const remove = (workflowId: string, document: unknown = { application: 'hello' }): Promise<unknown> =>
  stage.environment.client.workflow.execute('dayuRemove', { taskQueue: FEITIAN_QUEUE, workflowId, args: [document] });

it('stops a service everywhere before it is written down as gone', async () => {
  const { result, trace } = await playRollout(stage, { facts }, () => remove('remove-all'));
  expect(result).toEqual({ outcome: 'removed', nodes: { 'node-1': '(none)', 'node-2': '(none)' } });
  expect(trace.orders.map(({ kind, node }) => `${kind} ${node}`).sort()).toEqual(['remove node-1', 'remove node-2']);
  expect(trace.placed.map(({ node, version }) => [node, version]).sort()).toEqual([
    ['node-1', undefined],
    ['node-2', undefined],
  ]);
  expect(trace.ended).toMatchObject([{ state: 'removed' }]);
});

it('says which nodes could not be asked, and leaves them written down', async () => {
  const onOrder = ({ node }: { node: string }): void => {
    if (node === 'node-2') throw failing('StorageFailed', 'the disk is full');
  };
  const { result, trace } = await playRollout(stage, { facts, onOrder }, () =>
    remove('remove-half').catch((error: WorkflowFailedError) => error.cause),
  );
  expect(result).toMatchObject({ type: 'RemovalFailed', message: expect.stringContaining('node-2: StorageFailed: the disk is full') });
  expect(trace.placed.map(({ node }) => node)).toEqual(['node-1']);
  expect(trace.ended).toMatchObject([{ state: 'failed' }]);
});

it('shows the reason in the Web UI if it cannot begin', async () => {
  const master = { application: () => Promise.reject(new DayuError('RolloutInProgress', 'hello is being rolled out')) } as never;
  await playRollout(stage, { master }, async () => {
    await expect(remove('remove-refused')).rejects.toThrow();
    const handle = stage.environment.client.workflow.getHandle('remove-refused');
    expect(await handle.query('progress')).toMatchObject({ phase: 'failed' });
    expect(await handle.query('__temporal_workflow_metadata')).toMatchObject({
      currentDetails: expect.stringMatching(/: failed\n.*hello is being rolled out/s),
    });
  });
});

it('refuses a document that names nothing', async () => {
  const { result } = await playRollout(stage, { facts }, () => remove('remove-bad', {}).catch((error: WorkflowFailedError) => error.cause));
  expect(result).toMatchObject({ type: 'InvalidRemoval', message: expect.stringContaining('application') });
});
