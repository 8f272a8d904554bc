import { ApplicationFailure } from '@temporalio/activity';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { VERSION_MARKER } from '../../../infra/last-release/release.ts';
import { UPGRADE_WAIT_MARKER } from '../../../services/fuxi/activities-contract.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { failureOf } from '../../helpers/cluster.ts';
import { openStage, play, type Stage, succeed } from '../../helpers/fuxi-workflows.ts';

let stage: Stage;
beforeAll(async () => {
  // A worker of 0.5.0 declines `one-plan` while hosts are upgraded. A newer worker may have to finish its jobs.
  stage = await openStage(['node-1'], ({ patchId }) => ![VERSION_MARKER, UPGRADE_WAIT_MARKER, 'one-plan'].includes(patchId));
});
afterAll(() => stage?.close());

it('a job that the last release has begun during an upgrade fails instead of merging what it should rebuild', async () => {
  const rows = { run: { command: ['true'], stdout: 'csv' }, instances: 1, output: { table: 'sales', key: ['id'] } };
  const document = { name: 'rebuilt', tasks: { rows }, rebuild: ['rows'] };
  const single = { instances: 1, bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 };
  const plan = { tasks: { rows: single, 'rows.checks': { ...single, hasPassed: true as const } } };
  const more = {
    planTableJob: async () => plan,
    prepareTable: () => Promise.reject(ApplicationFailure.nonRetryable('the merge has begun')),
  } as object;
  const start = () =>
    stage.environment.client.workflow.start('fuxiJob', { taskQueue: FEITIAN_QUEUE, workflowId: 'rebuilt', args: [document] });
  const { result } = await play(stage, { plan, runBatch: succeed, more }, async () => failureOf(await start()));
  expect(result).toMatchObject({ type: 'InvalidJob', message: expect.stringContaining('would ignore "rebuild"') });
});
