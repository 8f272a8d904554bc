import assert from 'node:assert/strict';
import { slowDownNode } from '../../infra/cli/demo/slow-node.ts';
import { FEITIAN_QUEUE, TUBO_SERVICE } from '../../services/fuxi/contract.ts';
import { jobSummary } from '../../services/fuxi/core/job-master/job-summary.ts';
import { tuboService } from '../../services/fuxi/tubo-contract.ts';
import { resultOf, type TestCluster } from '../helpers/cluster.ts';
import { eventually } from '../helpers/eventually.ts';

export const FAULTS_JOB = 'thumbnails';

/** Takes 4 s in many short steps, so that it gets slower when its process is held up. */
const RESIZE = `import { setTimeout } from 'node:timers/promises';
for (let step = 0; step < 400; step++) await setTimeout(10);
console.log('images\\n400');`;

/** Runs a job during which node-1 is killed, and node-4 is slow. The killed node stays down. */
export async function runFaults({ cluster, kuafu, temporal }: TestCluster): Promise<void> {
  const tasks = {
    resize: { run: { command: ['node', 'resize.mjs'], stdout: 'csv' }, instances: 6 },
    total: { run: { sql: 'select sum(images) as images from resize' }, output: { table: 'thumbnails' } },
  };
  const tuboOf = (node: string) => kuafu.service(tuboService, `nuwa://local/${TUBO_SERVICE}/${node}`);
  const document = { name: FAULTS_JOB, files: { 'resize.mjs': RESIZE }, tasks };
  const options = { taskQueue: FEITIAN_QUEUE, workflowId: FAULTS_JOB, staticSummary: jobSummary(document) };
  const handle = await temporal.workflow.start('fuxiJob', { ...options, args: [document] });
  const ended = new AbortController();
  const slowing = slowDownNode(tuboOf('node-4'), ended.signal, () => {});
  await eventually(async () => assert((await tuboOf('node-1').attempts({})).attempts.some(({ pid }) => pid)));
  await cluster.holdNode('node-1');
  await resultOf(handle).finally(() => ended.abort());
  await slowing;
}
