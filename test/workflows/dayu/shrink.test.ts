import { afterAll, beforeAll, expect, it } from 'vitest';
import type { NodesProgress } from '../../../services/dayu/nodes-contract.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { openStage, type Stage } from '../../helpers/fuxi-workflows.ts';
import { LEAVING, ShrinkStage } from '../../helpers/shrink-workflow.ts';

let stage: Stage;
let shrinking: ShrinkStage;
beforeAll(async () => {
  stage = await openStage([LEAVING]);
  shrinking = await ShrinkStage.open(stage);
});
afterAll(async () => {
  await shrinking?.close();
  await stage?.close();
});

it('waits for a running rollout with a history that does not grow, and says what it waits for', async () => {
  shrinking.held = true;
  const options = { taskQueue: FEITIAN_QUEUE, workflowId: 'shrink-held', args: [{ nodes: [LEAVING] }] };
  const handle = await stage.environment.client.workflow.start('dayuShrink', options);
  const message = async () => (await handle.query<NodesProgress>('progress')).nodes[LEAVING]!.message;
  await expect.poll(message).toBe('waiting for a rollout to end: rollout-web has locked web');
  const events = async (): Promise<number> => (await handle.fetchHistory()).events!.length;
  // The activity that waits polls every 2 s. It has started when it polls for the second time.
  await expect.poll(() => shrinking.looks).toBe(2);
  const before = await events();
  await expect.poll(() => shrinking.looks).toBe(3);
  expect(await events()).toBe(before);
  shrinking.held = false;
  // Most replicas leave with Pangu's drain, and what has come meanwhile after it.
  expect(await handle.result()).toMatchObject({ outcome: 'done', nodes: { [LEAVING]: { replicasMoved: 4, bytesMoved: 400 } } });
});
